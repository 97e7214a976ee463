//! The procedural macros of `ordalia-tiers`, which explains the tiers.

use proc_macro::TokenStream;
use quote::{format_ident, quote};
use syn::{ItemFn, LitStr, parse_macro_input, parse_quote};

/// Puts a test into the second tier, because the test is slow, depends on timing, or needs the feature `full`.
///
/// The attribute must come before `#[test]`.
#[proc_macro_attribute]
pub fn second_tier(_arguments: TokenStream, test: TokenStream) -> TokenStream {
    into_tier(parse_macro_input!(test), "second_tier", "second tier")
}

/// Puts a test into the second tier, because the test needs more than the Rust toolchain: `#[needs("python3 curl")]`.
///
/// The test first passes these words to `ordalia_tiers::require`. The attribute must come before `#[test]`.
#[proc_macro_attribute]
pub fn needs(requirements: TokenStream, test: TokenStream) -> TokenStream {
    let requirements = parse_macro_input!(requirements as LitStr).value();
    let mut test = parse_macro_input!(test as ItemFn);
    test.block.stmts.insert(0, parse_quote! { ::ordalia_tiers::require(#requirements); });
    if test.attrs.iter().any(|attribute| attribute.path().is_ident("nightly")) {
        return TokenStream::from(quote! { #test });
    }
    into_tier(test, "second_tier", &format!("second tier: needs {requirements}"))
}

/// Leaves a test to `.ci/nightly`, because the test takes minutes, or because a quicker test covers the same mechanism.
///
/// The attribute must come after `#[needs]` and before `#[test]`.
#[proc_macro_attribute]
pub fn nightly(_arguments: TokenStream, test: TokenStream) -> TokenStream {
    into_tier(parse_macro_input!(test), "nightly", "for .ci/nightly")
}

/// Ignores a test unless an environment variable is set: `#[needs_variable("ORDALIA_CORPUS")]`.
///
/// A test cannot report a skip at run time, so the variable is read when the test is compiled.
#[proc_macro_attribute]
pub fn needs_variable(name: TokenStream, test: TokenStream) -> TokenStream {
    let name = parse_macro_input!(name as LitStr).value();
    let mut test = parse_macro_input!(test as ItemFn);
    if std::env::var_os(&name).is_none() {
        let reason = format!("needs ${name}");
        test.attrs.push(parse_quote! { #[ignore = #reason] });
    }
    // Cargo compiles a crate again if a variable that the crate reads has changed.
    TokenStream::from(quote! {
        const _: Option<&str> = option_env!(#name);
        #test
    })
}

/// Turns the test `name` into the ignored test `name::tier`, because nextest selects tests only by their names.
fn into_tier(mut test: ItemFn, tier: &str, reason: &str) -> TokenStream {
    let name = std::mem::replace(&mut test.sig.ident, format_ident!("{tier}"));
    TokenStream::from(quote! {
        mod #name {
            use super::*;

            #[ignore = #reason]
            #test
        }
    })
}
