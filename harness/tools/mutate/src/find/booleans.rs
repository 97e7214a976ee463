//! Mutations of conditions and other boolean expressions.

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, ExprBinary, ExprUnary, UnOp};

use super::{ACTIVE, Finder, Kind};

/// The constants that can replace an expression, if nothing is known of its surroundings.
pub(super) const BOTH: [bool; 2] = [true, false];

/// Whether an expression is boolean, whatever its operands are.
pub(super) fn is_boolean(expr: &Expr) -> bool {
    match expr {
        Expr::Binary(binary) => {
            matches!(binary.op, BinOp::And(_) | BinOp::Or(_)) || neighbour(&binary.op).is_some()
        }
        Expr::Unary(unary) => matches!(unary.op, UnOp::Not(_)),
        _ => false,
    }
}

/// The comparison that replaces another one.
fn neighbour(operator: &BinOp) -> Option<&'static str> {
    match operator {
        BinOp::Lt(_) => Some("<="),
        BinOp::Le(_) => Some("<"),
        BinOp::Gt(_) => Some(">="),
        BinOp::Ge(_) => Some(">"),
        BinOp::Eq(_) => Some("!="),
        BinOp::Ne(_) => Some("=="),
        _ => None,
    }
}

/// Whether a condition declares variables.
fn declares(condition: &Expr) -> bool {
    match condition {
        Expr::Let(_) => true,
        Expr::Binary(ExprBinary { left, op: BinOp::And(_), right, .. }) => declares(left) || declares(right),
        _ => false,
    }
}

impl Finder<'_> {
    /// Changes the condition of a branch or loop.
    pub(super) fn condition(&mut self, condition: &Expr, constants: &[bool]) {
        if declares(condition) {
            let text = self.text(condition);
            self.edit(condition.span().byte_range(), text, "false", ["", &format!(" && !{ACTIVE}")]);
            self.conjunct(condition);
        } else {
            self.boolean(condition, constants);
        }
    }

    /// Changes a part of a condition that declares variables. Only the other parts can have another value.
    fn conjunct(&mut self, part: &Expr) {
        match part {
            Expr::Let(declared) => self.visit_expr(&declared.expr),
            Expr::Binary(binary) if declares(part) => {
                self.conjunct(&binary.left);
                self.conjunct(&binary.right);
            }
            _ => self.boolean(part, &[true]),
        }
    }

    /// Changes a boolean expression and what is within it. `constants` are those that can replace the whole.
    pub(super) fn boolean(&mut self, expr: &Expr, constants: &[bool]) {
        if self.without_bugs(expr).is_some() {
            return;
        }
        match expr {
            Expr::Paren(inner) => self.boolean(&inner.expr, constants),
            Expr::Binary(binary) => match binary.op {
                BinOp::And(_) => self.junction(expr, binary, true, constants),
                BinOp::Or(_) => self.junction(expr, binary, false, constants),
                _ => {
                    self.constants(expr, constants);
                    if let Some(other) = neighbour(&binary.op) {
                        self.operator(expr, binary, other);
                    }
                    visit::visit_expr(self, expr);
                }
            },
            Expr::Unary(ExprUnary { op: UnOp::Not(_), expr: inner, .. }) => {
                self.negation(expr, inner, constants);
            }
            _ => {
                self.constants(expr, constants);
                self.value(expr, Kind::Other);
            }
        }
    }

    /// Changes `a && b` or `a || b`. The neutral constant leaves the other operand: `a && true` is `a`. The other
    /// constant decides the whole, so it needs to replace the operands only once, together.
    fn junction(&mut self, expr: &Expr, binary: &ExprBinary, neutral: bool, constants: &[bool]) {
        for (bug, other) in [(&binary.left, &binary.right), (&binary.right, &binary.left)] {
            if self.without_bugs(bug).is_some() {
                return self.boolean(other, constants);
            }
        }
        if constants.contains(&!neutral) {
            self.constants(expr, &[!neutral]);
        }
        self.operator(expr, binary, if neutral { "||" } else { "&&" });
        self.boolean(&binary.left, &[neutral]);
        self.boolean(&binary.right, &[neutral]);
    }

    fn negation(&mut self, expr: &Expr, inner: &Expr, constants: &[bool]) {
        let text = self.text(expr);
        let without = self.text(inner);
        // The operand may be a reference, so it cannot replace the whole.
        self.edit(expr.span().byte_range(), text, &without, [&format!("({ACTIVE} != ("), "))"]);
        if let Expr::Paren(inner) = inner {
            let opposite: Vec<bool> = constants.iter().map(|constant| !constant).collect();
            self.boolean(&inner.expr, &opposite);
        } else {
            self.constants(expr, constants);
            self.visit_expr(inner);
        }
    }

    fn constants(&mut self, expr: &Expr, constants: &[bool]) {
        let text = self.text(expr);
        for constant in constants.iter().map(ToString::to_string).filter(|constant| *constant != text) {
            self.replace(expr, &constant);
        }
    }

    /// Replaces the operator of a binary expression.
    pub(super) fn operator(&mut self, expr: &Expr, binary: &ExprBinary, by: &str) {
        let left = match &*binary.left {
            // `a as u64 < b` would begin generic arguments.
            Expr::Cast(cast) => format!("({})", self.text(cast)),
            left => self.text(left),
        };
        let right = self.text(&binary.right);
        self.replace(expr, &format!("{left} {by} {right}"));
    }
}
