//! Compares the algorithms for sets, queues, stacks and counters with brute force: on all tiny histories, on
//! random ones with crashed operations and duplicates, and on modified ones.

// Tests may panic.

mod decision_procedures;
mod searches;
mod worlds;
