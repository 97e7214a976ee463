//! Recognises conditions that guard planted bugs. Mutating them would enable those bugs, which are tested
//! elsewhere.

use syn::{BinOp, Expr, ExprBinary, ExprUnary, UnOp};

use super::Finder;

impl Finder<'_> {
    /// The value of a boolean expression if no bug is planted; `None` if it depends on something else.
    pub(super) fn without_bugs(&self, expr: &Expr) -> Option<bool> {
        match expr {
            Expr::Paren(inner) => self.without_bugs(&inner.expr),
            Expr::Unary(ExprUnary { op: UnOp::Not(_), expr, .. }) => {
                self.without_bugs(expr).map(|value| !value)
            }
            Expr::Binary(ExprBinary { left, op: op @ (BinOp::And(_) | BinOp::Or(_)), right, .. }) => {
                let decisive = matches!(op, BinOp::Or(_));
                let operands = [self.without_bugs(left), self.without_bugs(right)];
                if operands.contains(&Some(decisive)) {
                    return Some(decisive);
                }
                (operands == [Some(!decisive); 2]).then_some(!decisive)
            }
            Expr::Path(_) => self.planted.get(&self.text(expr)).copied(),
            // `bugs.has(…)`, or a search among several bugs.
            Expr::MethodCall(call) if call.method == "has" || call.method == "any" => {
                self.text(expr).contains("bugs.has(").then_some(false)
            }
            _ => None,
        }
    }
}
