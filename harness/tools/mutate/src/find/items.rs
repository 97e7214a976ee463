//! Finds the functions that run in the program.

use std::mem;

use syn::visit::{self, Visit};
use syn::{
    Attribute, Block, Expr, GenericArgument, ImplItemConst, ImplItemFn, ItemConst, ItemEnum, ItemFn,
    ItemImpl, ItemMod, ItemStatic, Pat, ReturnType, Signature, TraitItemConst, TraitItemFn, Type,
};

use super::{ACTIVE, Finder, Kind};

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_item_mod(&mut self, module: &'ast ItemMod) {
        if is_test(&module.attrs) {
            return;
        }
        match &module.content {
            Some(_) => visit::visit_item_mod(self, module),
            None => self.found.modules.push(module.ident.to_string()),
        }
    }

    fn visit_item_impl(&mut self, item: &'ast ItemImpl) {
        let of = item.trait_.as_ref().and_then(|(path, _)| path.segments.last());
        let is_text = of.is_some_and(|of| of.ident == "Display" || of.ident == "Debug");
        if !is_text && !is_test(&item.attrs) {
            visit::visit_item_impl(self, item);
        }
    }

    fn visit_item_fn(&mut self, item: &'ast ItemFn) {
        self.function(&item.attrs, &item.sig, &item.block);
    }

    fn visit_impl_item_fn(&mut self, item: &'ast ImplItemFn) {
        self.function(&item.attrs, &item.sig, &item.block);
    }

    fn visit_trait_item_fn(&mut self, item: &'ast TraitItemFn) {
        if let Some(body) = &item.default {
            self.function(&item.attrs, &item.sig, body);
        }
    }

    fn visit_expr(&mut self, expr: &'ast Expr) {
        self.value(expr, Kind::Other);
    }

    fn visit_block(&mut self, block: &'ast Block) {
        self.block(block, Kind::Other);
    }

    // The compiler evaluates constants, so no mutant can be chosen in them when the program runs.
    fn visit_item_const(&mut self, _: &'ast ItemConst) {}
    fn visit_item_static(&mut self, _: &'ast ItemStatic) {}
    fn visit_item_enum(&mut self, _: &'ast ItemEnum) {}
    fn visit_impl_item_const(&mut self, _: &'ast ImplItemConst) {}
    fn visit_trait_item_const(&mut self, _: &'ast TraitItemConst) {}
    fn visit_generic_argument(&mut self, _: &'ast GenericArgument) {}
    fn visit_type(&mut self, _: &'ast Type) {}
    fn visit_pat(&mut self, _: &'ast Pat) {}
    fn visit_attribute(&mut self, _: &'ast Attribute) {}
}

impl Finder<'_> {
    fn function(&mut self, attributes: &[Attribute], signature: &Signature, body: &Block) {
        if is_test(attributes) || signature.constness.is_some() {
            return;
        }
        let output = match &signature.output {
            ReturnType::Default => String::new(),
            ReturnType::Type(_, output) => self.text(output),
        };
        let returns = match output.as_str() {
            "" => Kind::Unit,
            "bool" => Kind::Bool,
            _ => Kind::Other,
        };
        let outer = (
            mem::replace(&mut self.function, signature.ident.to_string()),
            mem::replace(&mut self.returns, returns),
            mem::take(&mut self.planted),
        );
        if let Some(value) = default_value(&output) {
            self.return_at_once(body, &output, value);
        }
        self.block(body, returns);
        (self.function, self.returns, self.planted) = outer;
    }

    /// Replaces the value of a function.
    fn return_at_once(&mut self, body: &Block, output: &str, value: &str) {
        let braces = body.brace_token.span;
        let inside = braces.open().byte_range().end..braces.close().byte_range().start;
        if self.source[inside.clone()].trim() != value {
            let expression = format!("fn {}(…) -> {output}", self.function);
            let before = format!(" if {ACTIVE} {{ return {value}; }}");
            self.edit(inside, expression, value, [&before, ""]);
        }
    }
}

/// A simple value of a type. Functions that return `bool` are not included: the returned expressions are changed.
fn default_value(output: &str) -> Option<&'static str> {
    match output {
        "u16" | "u32" | "u64" | "usize" => Some("0"),
        _ if output.starts_with("Option<") => Some("None"),
        _ if output.starts_with("Result<(),") => Some("Ok(())"),
        _ if output.starts_with("Vec<") => Some("Vec::new()"),
        _ => None,
    }
}

/// Whether an item is only compiled for tests.
fn is_test(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        let is_for_tests = || attribute.parse_args::<syn::Path>().is_ok_and(|path| path.is_ident("test"));
        attribute.path().is_ident("test") || attribute.path().is_ident("cfg") && is_for_tests()
    })
}
