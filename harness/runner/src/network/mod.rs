//! The links between real nodes, in which faults can be injected: proxies, or network namespaces with a packet filter.

pub mod namespaces;
pub mod proxy;
