//! The user's second factor: one-time codes, recovery codes and passkeys.

use protocol::wire::{
    FactorChange, FactorKind, FactorList, FactorProof, FactorSetup, Password, Request, ServerFrame, WireError,
};

use crate::client::Client;
use crate::error::RequestError;

/// The user's factors after a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedFactors {
    pub factors: FactorList,
    /// New recovery codes, after the first factor or a renewal. The service does not show them again.
    pub recovery_codes: Vec<Password>,
}

impl Client {
    pub async fn factors(&self) -> Result<FactorList, RequestError> {
        match *self.ask(&Request::GetFactors).await? {
            ServerFrame::Factors { factors, .. } => Ok(factors),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns the data that a new factor is made with. Only [`Self::change_factors`] stores it.
    pub async fn prepare_factor(&self, kind: FactorKind) -> Result<FactorSetup, RequestError> {
        match *self.ask(&Request::PrepareFactor { kind }).await? {
            ServerFrame::FactorSetup { setup, .. } => Ok(*setup),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Adds or removes a factor. `factor` proves a present one, after the error `factor_required`. Codes work once, so
    /// the client does not repeat the request: after an unknown outcome, read [`Self::factors`].
    pub async fn change_factors(
        &self,
        change: FactorChange,
        password: impl Into<String>,
        factor: Option<FactorProof>,
    ) -> Result<ChangedFactors, RequestError> {
        let password = Password(password.into());
        let request = |proof| Request::ChangeFactors {
            change: Box::new(change.clone()),
            password: password.clone(),
            factor: factor.clone().map(Box::new),
            proof,
        };
        let answer = match self.request(&request(None), false).await {
            Err(RequestError::Rejected { error: WireError { challenge: Some(challenge), .. }, .. }) => {
                let proof = tokio::task::spawn_blocking(move || challenge.meet()).await;
                self.request(&request(proof.ok().flatten()), false).await?
            }
            answer => answer?,
        };
        match *answer {
            ServerFrame::Factors { factors, recovery_codes, .. } => Ok(ChangedFactors { factors, recovery_codes }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
