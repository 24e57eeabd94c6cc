//! Loads and long searches: `just journeys PART`.

mod corpus;
mod live;
mod planted_bugs;
mod rivals;
