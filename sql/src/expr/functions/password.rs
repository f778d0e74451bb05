//! `crypt` and `gen_salt` of `pgcrypto`, for bcrypt (`bf`).

use base64::{
    Engine, alphabet,
    engine::{GeneralPurpose, general_purpose::NO_PAD},
};

use crate::{
    error::{Result, SqlError, SqlState},
    expr::function::{Call, Registry, define},
};

const BASE_64: GeneralPurpose = GeneralPurpose::new(&alphabet::BCRYPT, NO_PAD);
/// Each step doubles the time, and a call cannot be cancelled: this cost takes about a quarter of a second.
const COST_MAX: u32 = 12;
/// The lengths of `$2a$06$`, of that with the salt, and of the hash before it is encoded.
const HEAD: usize = 7;
const SETTING: usize = HEAD + 22;
const HASH_BYTES: usize = 23;

pub(super) fn register(registry: &mut Registry) {
    define!(registry, "gen_salt(text) text", |call, kind: &str| salt(call, kind, 6)).volatile();
    define!(registry, "gen_salt(text, int4) text", |call, kind: &str, cost: i32| salt(call, kind, cost)).volatile();
    // Stable, so that planning does not run it.
    define!(registry, "crypt(text, text) text", |_, password: &str, salt: &str| crypt(password, salt)).stable().local();
}

fn salt(call: &Call<'_>, kind: &str, cost: i32) -> Result<String> {
    if !kind.eq_ignore_ascii_case("bf") {
        return Err(SqlError::unsupported(format!("gen_salt of type \"{kind}\"")).hint("Use 'bf'."));
    }
    let salt = BASE_64.encode(call.context.runtime()?.random_u128().to_be_bytes());
    Ok(format!("$2a${:02}${salt}", checked(cost.try_into().ok())?))
}

fn crypt(password: &str, salt: &str) -> Result<String> {
    if !["$2a$", "$2b$", "$2y$"].iter().any(|version| salt.starts_with(version)) {
        return Err(SqlError::unsupported("crypt with another salt than one of type bf"));
    }
    crate::interrupt::check()?;
    let setting = salt.get(..SETTING).filter(|setting| setting.is_ascii()).ok_or_else(invalid)?;
    let cost = checked(setting[4..6].parse().ok())?;
    let salt = BASE_64.decode(&setting[HEAD..]).ok().and_then(|bytes| bytes.try_into().ok()).ok_or_else(invalid)?;
    let key: Vec<u8> = password.bytes().chain([0]).take(72).collect();
    Ok(format!("{setting}{}", BASE_64.encode(&bcrypt::bcrypt(cost, salt, &key)[..HASH_BYTES])))
}

fn checked(cost: Option<u32>) -> Result<u32> {
    match cost {
        Some(cost @ 4..=COST_MAX) => Ok(cost),
        Some(4..=31) => {
            Err(SqlError::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("the cost of bcrypt is limited to {COST_MAX}")))
        }
        _ => Err(invalid()),
    }
}

fn invalid() -> SqlError {
    SqlError::new(SqlState::INVALID_PARAMETER_VALUE, "invalid salt")
}
