//! The version of [turmoil](::turmoil) that runs the service, with Ordalia's files in place of turmoil's.
//!
//! The service must use the sockets and files of this module.

pub use ::turmoil::*;

/// Simulated files.
pub mod fs {
    pub use ::turmoil::fs::*;

    /// Replacements for the file system modules of the standard library and tokio.
    pub mod shim {
        /// Replacements for parts of the standard library.
        pub mod std {
            pub use ::turmoil::fs::shim::std::os;

            /// A replacement for `std::fs`. Its calls take no simulated time.
            pub mod fs {
                pub use crate::shim::blocking::*;
            }
        }

        /// Replacements for parts of tokio.
        pub mod tokio {
            /// A replacement for `tokio::fs`. Most calls that read or sync take simulated time.
            pub mod fs {
                pub use crate::shim::asynchronous::*;
            }
        }
    }
}
