//! Signing in, as far as the catalog goes: the limits on guessing, and whose a session is. What the client shows is not computed
//! here: `conclude` is told.

use std::{net::IpAddr, sync::Arc, time::Duration};

use auth::{Factors, Proof, Reason};
use sql::{
    Database, Session, SqlError,
    catalog::role::BOOTSTRAP_OID,
    pushdown::Compiler,
    security::{
        Security,
        sign_in::{Attempt, SignedIn},
    },
    session::{ClientInfo, Ending, Options, Startup},
};
use txn::testing::World;

struct Door {
    world: World,
    /// Two gateways.
    databases: [Arc<Database>; 2],
}

pub async fn execute(session: &mut Session, text: &str) -> Result<(), SqlError> {
    for statement in session.parse(text)? {
        let prepared = session.prepare(&statement, &[]).await?;
        let mut portal = session.bind(&prepared, Vec::new())?;
        session.execute(&mut portal, 0, Ending::Commit).await?;
    }
    Ok(())
}

impl Door {
    /// With these roles.
    fn new(roles: &[&str]) -> Door {
        let factory = txn::server::evaluate_factory(Arc::new(Compiler), txn::server::Options::default());
        let mut world = World::new(1, factory);
        let databases = [(); 2].map(|()| {
            let (_, client) = world.gateway(txn::Options::default());
            let security = Security { insecure: false, ..Security::default() };
            Database::new(client, Options { security, garbage_interval: None, ..Options::default() })
        });
        let first = Arc::clone(&databases[0]);
        world.block_on(async move { first.bootstrap().await }).expect("bootstrap");
        let mut door = Door { world, databases };
        for role in roles {
            door.by_owner(0, &format!("CREATE ROLE {role} LOGIN"));
        }
        door
    }

    fn session(&self, gateway: usize, role: u32, user: &str) -> Session {
        let client = ClientInfo { superuser: role == BOOTSTRAP_OID, ..ClientInfo::default() };
        let startup = Startup { role, user: user.into(), client, ..Startup::default() };
        Session::new(Arc::clone(&self.databases[gateway]), startup).expect("a session")
    }

    fn run(&mut self, mut session: Session, text: &str) -> (Session, Result<(), SqlError>) {
        let text = text.to_owned();
        self.world.block_on(async move {
            let outcome = execute(&mut session, &text).await;
            (session, outcome)
        })
    }

    fn by_owner(&mut self, gateway: usize, text: &str) {
        let session = self.session(gateway, BOOTSTRAP_OID, "locus");
        self.run(session, text).1.expect(text);
    }

    fn sign_in(&mut self, user: &str, address: &str, outcome: Result<Factors, Reason>) -> Option<SignedIn> {
        let address: IpAddr = address.parse().expect("an address");
        let (user, database) = (user.to_owned(), Arc::clone(&self.databases[0]));
        let attempt = Attempt { user, database: "locus".into(), address, encrypted: true, pin: None, code: None };
        self.world.block_on(async move {
            let dossier = database.look_up(&attempt).await.expect("a look at the catalog");
            let outcome = outcome.map(|factors| Proof { factors, ..Proof::default() });
            database.conclude(&attempt, &dossier, outcome).await.ok()
        })
    }

    fn attempt(&mut self, user: &str, address: &str, outcome: Result<Factors, Reason>) -> bool {
        self.sign_in(user, address, outcome).is_some()
    }

    fn fails(&mut self, user: &str, address: &str, reason: Reason) {
        assert!(!self.attempt(user, address, Err(reason)), "{user} from {address}");
    }

    fn by_password(&mut self, user: &str, address: &str) -> bool {
        self.attempt(user, address, Ok(Factors::PASSWORD))
    }

    /// A right password and a right code.
    fn by_code(&mut self, user: &str, address: &str) -> bool {
        self.attempt(user, address, Ok(Factors::PASSWORD.with(Factors::OTP)))
    }
}

const HERE: &str = "10.0.0.1";
const THERE: &str = "10.0.0.10";

#[test]
fn names_that_begin_alike_have_limits_of_their_own() {
    let mut door = Door::new(&["ann", "anna"]);
    for longer in ["anna", "ann\u{1}", "anny"] {
        door.fails(longer, HERE, Reason::WrongPassword);
    }
    for _ in 0..5 {
        door.fails("ann", HERE, Reason::WrongPassword);
    }
    assert!(door.by_password("ann", HERE), "five mistakes are nobody's fault");
    for _ in 0..6 {
        door.fails("ann", HERE, Reason::WrongPassword);
    }
    assert!(!door.by_password("ann", HERE), "after the sixth there is a wait");
    assert!(door.by_password("anna", HERE), "but for this name only");
    assert!(door.by_password("ann", THERE), "and from this address only");
}

#[test]
fn an_address_has_a_limit_whatever_names_it_tries() {
    let mut door = Door::new(&["clerk"]);
    door.fails("clerk", THERE, Reason::WrongPassword);
    for number in 0..50 {
        door.fails(&format!("guess{number}"), HERE, Reason::UnknownRole);
    }
    assert!(door.by_password("clerk", HERE), "fifty are free");
    door.fails("another", HERE, Reason::UnknownRole);
    assert!(!door.by_password("clerk", HERE));
    assert!(door.by_code("clerk", HERE), "more than a password is not held up");
    assert!(door.by_password("clerk", THERE), "an address that begins alike has nothing to do with it");
}

#[test]
fn codes_are_limited_for_each_role_from_everywhere() {
    let mut door = Door::new(&["oc", "ocx"]);
    door.fails("ocx", HERE, Reason::WrongCode);
    for number in 0..11 {
        door.fails("oc", &format!("10.0.1.{number}"), Reason::WrongCode);
    }
    assert!(!door.by_code("oc", HERE));
    assert!(door.by_code("ocx", HERE));
    assert!(door.attempt("oc", HERE, Ok(Factors::PASSWORD.with(Factors::RECOVERY))), "a recovery code ends the wait");
    assert!(door.by_code("oc", HERE));
}

#[test]
fn a_session_ends_with_its_role_and_not_with_its_name() {
    let mut door = Door::new(&["ghost", "boss SUPERUSER"]);
    let ghost = door.sign_in("ghost", HERE, Ok(Factors::PASSWORD)).expect("let in").role.oid;
    let (here, there) = (door.session(0, ghost, "ghost"), door.session(1, ghost, "ghost"));
    door.by_owner(0, "ALTER ROLE ghost RENAME TO spirit; ALTER ROLE boss RENAME TO ghost");
    let (here, outcome) = door.run(here, "SELECT 1 / (current_user = 'spirit')::int");
    outcome.expect("the role's new name");
    let (here, outcome) = door.run(here, "SELECT * FROM locus.audit");
    assert_eq!(outcome.expect_err("not what the new ghost may").state().0, "42501");
    door.by_owner(0, "DROP ROLE spirit; CREATE ROLE spirit SUPERUSER");
    assert!(here.canceller().is_terminated(), "at the gateway where it was dropped the session is over");
    let (_, outcome) = door.run(here, "SELECT 1");
    assert!(outcome.is_err());
    assert!(!there.canceller().is_terminated(), "the other one has not heard of it");
    door.by_owner(1, "SELECT 1");
    door.world.run_for(Duration::from_secs(1));
    assert!(there.canceller().is_terminated());
}

#[test]
fn a_session_without_a_role_is_refused_everything() {
    let mut door = Door::new(&["ghost"]);
    let ghost = door.sign_in("ghost", HERE, Ok(Factors::PASSWORD)).expect("let in").role.oid;
    let there = door.session(1, ghost, "ghost");
    door.by_owner(0, "DROP ROLE ghost; CREATE ROLE ghost SUPERUSER");
    let (there, outcome) = door.run(there, "SELECT 1");
    assert_eq!(outcome.expect_err("nobody").state().0, "28000");
    assert!(there.canceller().is_terminated());
}
