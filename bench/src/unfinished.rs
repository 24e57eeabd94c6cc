//! Keeps the figures of a run that has failed. They travel with its error, so no caller takes them for a pass.

use std::fmt;

use anyhow::Result;

/// The context of the error.
#[derive(Debug)]
struct Unfinished<T>(T);

impl<T> fmt::Display for Unfinished<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the run did not end as planned")
    }
}

pub trait Figures: fmt::Debug + Send + Sync + 'static {}

impl<T: fmt::Debug + Send + Sync + 'static> Figures for T {}

pub(crate) fn keep<T: Figures>(figures: T, ended: Result<()>) -> Result<T> {
    match ended {
        Ok(()) => Ok(figures),
        Err(error) => Err(error.context(Unfinished(figures))),
    }
}

/// Combines the result of a run with that of stopping its nodes. A panic of a node is named first, as the likely cause.
pub fn with_stop<T: Figures, S>(result: Result<T>, stopped: Result<S, impl Into<anyhow::Error>>) -> Result<T> {
    let Err(failure) = stopped.map_err(Into::<anyhow::Error>::into) else { return result };
    match result {
        Ok(figures) => keep(figures, Err(failure)),
        Err(error) => Err(error.context(format!("{failure:#}"))),
    }
}

/// The figures of a run, as far as it came.
pub fn figures<T: Figures>(result: &Result<T>) -> Option<&T> {
    match result {
        Ok(figures) => Some(figures),
        Err(error) => error.downcast_ref::<Unfinished<T>>().map(|unfinished| &unfinished.0),
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn figures_outlast_a_failed_run_and_a_failed_stop() {
        let failed = with_stop(keep(7_u64, Err(anyhow!("no answer"))), Err::<(), _>(anyhow!("a panic")));
        assert_eq!(figures(&failed), Some(&7));
        assert_eq!(format!("{:#}", failed.unwrap_err()), "a panic: the run did not end as planned: no answer");
        let stopped_badly = with_stop(Ok(7_u64), Err::<(), _>(anyhow!("a panic")));
        assert!(stopped_badly.is_err() && figures(&stopped_badly) == Some(&7));
        assert_eq!(figures::<u64>(&Err(anyhow!("no start"))), None);
    }
}
