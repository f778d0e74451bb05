//! `cargo xtask dist`: what people install. An archive with the program and its documents, a Debian package that makes a
//! service of it, and in the archive the file from which a container is built.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result, ensure};
use clap::Args;

use crate::{bench::locus, run};

#[derive(Args)]
pub struct Arguments {
    /// Where the files go [default: `dist` in the target directory]
    #[arg(long, env = "LOCUS_DIST_DIR", value_name = "DIR")]
    out: Option<PathBuf>,
}

const ABOUT: &str = "distributed transactional SQL database that speaks PostgreSQL\n \
    Strictly serializable transactions over Raft-replicated storage, for psql and every\n PostgreSQL driver as they are.\n";

/// Where each file of the package goes, what it is here, and its permissions.
const PACKAGED: [(&str, &str, u32); 6] = [
    ("lib/systemd/system/locus.service", "xtask/dist/locus.service", 0o644),
    ("etc/locus/locus.toml", "xtask/dist/locus.toml", 0o644),
    ("usr/share/doc/locus/README.md", "README.md", 0o644),
    ("usr/share/doc/locus/CHANGELOG.md", "CHANGELOG.md", 0o644),
    ("usr/share/doc/locus/copyright", "LICENSE", 0o644),
    ("DEBIAN/postinst", "xtask/dist/postinst", 0o755),
];

pub fn make(arguments: &Arguments) -> Result<()> {
    let root = crate::root()?;
    // Embedded by the build that follows.
    run(&mut crate::cargo(&["xtask", "web"])?)?;
    let built = locus::build()?;
    let out = match &arguments.out {
        Some(out) => out.clone(),
        None => built.ancestors().nth(2).context("a target directory")?.join("dist"),
    };
    fs::create_dir_all(&out)?;
    let about = said(Command::new(&built).arg("--version"))?;
    let version = about.split_whitespace().nth(1).context("`locus --version` names a version")?;
    let name = format!("locus-{version}-{}-linux", std::env::consts::ARCH);
    let staged = fresh(&out.join(&name))?;
    let program = staged.join("locus");
    // Cargo has taken lines and types out. `strip` would break what `scripts/optimize.sh` has laid out.
    put(&built, &program, 0o755)?;
    for file in ["README.md", "CHANGELOG.md", "LICENSE"] {
        put(&root.join(file), &staged.join(file), 0o644)?;
    }
    for file in ["Containerfile", "locus.service", "locus.toml"] {
        put(&root.join("xtask/dist").join(file), &staged.join(file), 0o644)?;
    }
    run(Command::new("cp").arg("-r").args([root.join("docs"), staged.join("docs")]))?;
    let archive = out.join(format!("{name}.tar.gz"));
    let owner = ["--owner=0", "--group=0", "--sort=name", "-C"];
    run(Command::new("tar").arg("-czf").arg(&archive).args(owner).args([&out, Path::new(&name)]))?;
    let package = package(&root, &out, &program, version)?;
    for file in [program, archive, package] {
        println!("{:7.1} MB  {}", fs::metadata(&file)?.len() as f64 / 1e6, file.display());
    }
    Ok(())
}

fn package(root: &Path, out: &Path, program: &Path, version: &str) -> Result<PathBuf> {
    let tree = fresh(&out.join("debian"))?;
    put(program, &tree.join("usr/bin/locus"), 0o755)?;
    for (place, file, mode) in PACKAGED {
        put(&root.join(file), &tree.join(place), mode)?;
    }
    let architecture = said(Command::new("dpkg").arg("--print-architecture"))?;
    // The program needs the C library that it was linked with, or a newer one.
    let libc =
        said(Command::new("dpkg-query").args(["--showformat", "${source:Upstream-Version}", "--show", "libc6"]))?;
    let size_kib = fs::metadata(program)?.len() / 1024;
    let control = format!(
        "Package: locus\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: The Locus authors <locus@localhost>\n\
         Section: database\nPriority: optional\nInstalled-Size: {size_kib}\n\
         Depends: libc6 (>= {libc}), libstdc++6, libgcc-s1, passwd\nDescription: {ABOUT}"
    );
    fs::write(tree.join("DEBIAN/control"), control)?;
    fs::write(tree.join("DEBIAN/conffiles"), "/etc/locus/locus.toml\n")?;
    let package = out.join(format!("locus_{version}_{architecture}.deb"));
    run(Command::new("dpkg-deb").args(["--root-owner-group", "--build"]).args([&tree, &package]))?;
    Ok(package)
}

fn said(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot start {command:?}"))?;
    ensure!(output.status.success(), "{command:?} failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// An empty directory in the place of whatever was there.
fn fresh(directory: &Path) -> Result<PathBuf> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    fs::create_dir_all(directory)?;
    Ok(directory.to_owned())
}

/// Copies a file and sets its permissions.
fn put(from: &Path, to: &Path, mode: u32) -> Result<()> {
    fs::create_dir_all(to.parent().context("a file lies in a directory")?)?;
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    fs::set_permissions(to, fs::Permissions::from_mode(mode))?;
    Ok(())
}
