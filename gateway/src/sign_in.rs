//! Carries the conversation of `auth` between the client and the catalog.

use std::{net::IpAddr, time::Duration};

use auth::{Challenge, Input, Mechanism, Proof, Reason, Step};
use bytes::Buf;
use pgwire::messages::startup::Authentication;
use sql::{
    Database, SqlError, SqlState,
    security::sign_in::{Attempt, SignedIn},
};
use tokio::time::timeout;

use crate::{
    error::End,
    startup::Packet,
    wire::{Incoming, Wire},
};

/// Signs the client in, or says why not: in one text for every reason. A cluster that does not answer within `patience` is 57P03, after
/// which a client with several hosts tries the next.
pub(crate) async fn sign_in(
    wire: &mut Wire,
    packet: &Packet,
    address: IpAddr,
    database: &Database,
    end_point: Option<&[u8]>,
    patience: Duration,
) -> Result<SignedIn, End> {
    let attempt = Attempt {
        user: packet.user.clone(),
        database: packet.database.clone(),
        address,
        encrypted: wire.is_encrypted(),
        pin: wire.pin(),
        code: packet.code.clone(),
    };
    let dossier = timeout(patience, database.look_up(&attempt))
        .await
        .unwrap_or_else(|_| Err(silent_cluster()))
        .map_err(End::Fatal)?;
    let end_point = end_point.filter(|_| wire.is_encrypted()).map(<[u8]>::to_vec);
    let outcome = match dossier.mechanism(database, end_point) {
        Some(mechanism) => converse(wire, mechanism, address, database).await?,
        None => dossier.settled(),
    };
    let last_words = outcome.as_ref().ok().and_then(|proof| proof.last_words.clone());
    let signed_in = database.conclude(&attempt, &dossier, outcome).await.map_err(End::Fatal)?;
    if let Some(last_words) = last_words {
        wire.put(&Authentication::SASLFinal(last_words))?;
    }
    wire.put(&Authentication::Ok)?;
    Ok(signed_in)
}

fn silent_cluster() -> SqlError {
    SqlError::new(SqlState::CANNOT_CONNECT_NOW, "the database system is not accepting connections")
        .detail("This gateway gets no answer from a majority of the cluster's nodes.")
}

/// Asks and passes on the answers until it is decided.
async fn converse(
    wire: &mut Wire,
    mut mechanism: Box<dyn Mechanism>,
    address: IpAddr,
    database: &Database,
) -> Result<Result<Proof, Reason>, End> {
    let mut step = mechanism.exchange(Input::Start);
    loop {
        let challenge = match step {
            Step::Success(proof) => return Ok(Ok(proof)),
            Step::Failure(reason) => return Ok(Err(reason)),
            Step::Continue(challenge) => challenge,
        };
        let asked = match &challenge {
            Challenge::Password => Authentication::CleartextPassword,
            Challenge::Sasl(names) => Authentication::SASL(names.iter().map(|name| (*name).to_owned()).collect()),
            Challenge::SaslContinue(data) => Authentication::SASLContinue(data.clone()),
        };
        wire.put(&asked)?;
        wire.flush().await?;
        let body = match wire.next().await? {
            Incoming::Message { tag: b'p', body } => body,
            Incoming::Message { tag: b'X', .. } => return Err(End::Terminated),
            _ => return Err(End::violation("expected a response to the authentication request")),
        };
        let said = input(&challenge, &body).unwrap_or(Input::Sasl(b""));
        step = if mechanism.is_costly(said) {
            let work = move || {
                let step = mechanism.exchange(input(&challenge, &body).unwrap_or(Input::Sasl(b"")));
                (mechanism, step)
            };
            let (back, step) = database.security().compute(Some(address), work).await.map_err(End::Fatal)?;
            mechanism = back;
            step
        } else {
            mechanism.exchange(said)
        };
    }
}

/// What the message says in answer to the challenge; `None` when it is not one.
fn input<'a>(challenge: &Challenge, body: &'a [u8]) -> Option<Input<'a>> {
    match challenge {
        Challenge::Password => {
            let (0, password) = body.split_last().map(|(last, rest)| (*last, rest))? else { return None };
            (!password.contains(&0)).then_some(Input::Password(password))
        }
        Challenge::Sasl(_) => {
            let end = body.iter().position(|byte| *byte == 0)?;
            let mechanism = std::str::from_utf8(&body[..end]).ok()?;
            let mut rest = &body[end + 1..];
            let length = rest.try_get_i32().ok()?;
            let data = if length < 0 { &[][..] } else { rest };
            (length < 0 || length as usize == data.len()).then_some(Input::SaslFirst { mechanism, data })
        }
        Challenge::SaslContinue(_) => Some(Input::Sasl(body)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(challenge: &Challenge, body: &[u8]) -> String {
        format!("{:?}", input(challenge, body))
    }

    #[test]
    fn passwords_end_at_the_zero_byte() {
        assert_eq!(shown(&Challenge::Password, b"ab\0"), "Some(Password([97, 98]))");
        for body in [&b""[..], b"ab", b"a\0b\0"] {
            assert_eq!(shown(&Challenge::Password, body), "None", "{body:?}");
        }
    }

    #[test]
    fn sasl_messages_have_the_length_they_claim() {
        let sasl = Challenge::Sasl(Vec::new());
        assert_eq!(shown(&sasl, b"X\0\0\0\0\x02ab"), "Some(SaslFirst { mechanism: \"X\", data: [97, 98] })");
        assert_eq!(shown(&sasl, b"X\0\xff\xff\xff\xff"), "Some(SaslFirst { mechanism: \"X\", data: [] })");
        for body in [&b""[..], b"X", b"X\0", b"X\0\0\0\0\x03ab", b"X\0\0\0\0\x01ab", b"\xff\0\0\0\0\0"] {
            assert_eq!(shown(&sasl, body), "None", "{body:?}");
        }
    }
}
