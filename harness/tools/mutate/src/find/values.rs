//! Mutations of statements, branches and numbers.

use std::mem;

use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, ExprIf, ExprMatch, Lit, Local, Pat, Stmt};

use super::booleans::{BOTH, is_boolean};
use super::{Finder, Kind};

impl Finder<'_> {
    /// Changes what is within a block. `kind` is the type of its value.
    pub(super) fn block(&mut self, block: &Block, kind: Kind) {
        for (position, statement) in block.stmts.iter().enumerate() {
            match statement {
                Stmt::Local(local) => self.local(local),
                Stmt::Expr(expr, None) if position + 1 == block.stmts.len() => self.value(expr, kind),
                Stmt::Expr(expr, None) => self.value(expr, Kind::Unit),
                Stmt::Expr(expr, Some(_)) => {
                    if has_effect(expr) {
                        self.remove(statement);
                    }
                    self.value(expr, Kind::Other);
                }
                Stmt::Item(item) => self.visit_item(item),
                Stmt::Macro(_) => {}
            }
        }
    }

    fn local(&mut self, local: &Local) {
        let Some(init) = &local.init else { return };
        if let Pat::Ident(name) = &local.pat
            && let Some(value) = self.without_bugs(&init.expr)
        {
            self.planted.insert(name.ident.to_string(), value);
            return;
        }
        self.visit_expr(&init.expr);
        if let Some((_, otherwise)) = &init.diverge {
            self.visit_expr(otherwise);
        }
    }

    /// Changes an expression and what is within it. `kind` is the type of its value.
    pub(super) fn value(&mut self, expr: &Expr, kind: Kind) {
        match expr {
            Expr::If(branch) => self.branch(branch, kind),
            Expr::Match(choice) => self.choice(choice, kind),
            Expr::Block(inner) => self.block(&inner.block, kind),
            Expr::Loop(round) => self.block(&round.body, Kind::Unit),
            Expr::ForLoop(round) => {
                self.visit_expr(&round.expr);
                self.block(&round.body, Kind::Unit);
            }
            Expr::While(round) => {
                // With `true` it would nearly always loop for ever.
                self.condition(&round.cond, &[false]);
                self.block(&round.body, Kind::Unit);
            }
            Expr::Return(end) => {
                if let Some(value) = &end.expr {
                    self.value(value, self.returns);
                }
            }
            Expr::Closure(closure) => {
                let returns = mem::replace(&mut self.returns, Kind::Other);
                self.visit_expr(&closure.body);
                self.returns = returns;
            }
            // The length is a constant.
            Expr::Repeat(list) => self.visit_expr(&list.expr),
            Expr::Const(_) => {}
            _ if is_trace(expr) => {}
            _ if kind == Kind::Bool || is_boolean(expr) => self.boolean(expr, &BOTH),
            _ => {
                if kind == Kind::Unit && has_effect(expr) {
                    self.remove(expr);
                }
                self.number(expr);
                visit::visit_expr(self, expr);
            }
        }
    }

    fn branch(&mut self, branch: &ExprIf, kind: Kind) {
        if branch.else_branch.is_none() && branch.then_branch.stmts.iter().all(is_for_trace) {
            return;
        }
        let known = self.without_bugs(&branch.cond);
        if known.is_none() {
            self.condition(&branch.cond, &BOTH);
        }
        if known != Some(false) {
            self.block(&branch.then_branch, kind);
        }
        if known != Some(true)
            && let Some((_, otherwise)) = &branch.else_branch
        {
            self.value(otherwise, kind);
        }
    }

    fn choice(&mut self, choice: &ExprMatch, kind: Kind) {
        let known = self.without_bugs(&choice.expr);
        if known.is_none() {
            self.visit_expr(&choice.expr);
        }
        for arm in &choice.arms {
            let (pattern, guard) = match &arm.pat {
                Pat::Guard(guarded) => (&*guarded.pat, Some(&*guarded.guard)),
                pattern => (pattern, None),
            };
            let holds = guard.and_then(|guard| self.without_bugs(guard));
            if holds == Some(false) || known.is_some_and(|known| is_literal(pattern, !known)) {
                continue;
            }
            if let Some(guard) = guard {
                self.condition(guard, &BOTH);
            }
            self.value(&arm.body, kind);
        }
    }

    /// Changes a sum or difference, and the choice of the smaller or larger value.
    fn number(&mut self, expr: &Expr) {
        match expr {
            Expr::Binary(binary) => {
                let (operator, other) = match binary.op {
                    BinOp::Add(_) => ("+", "-"),
                    BinOp::Sub(_) => ("-", "+"),
                    _ => return,
                };
                self.operator(expr, binary, other);
                if self.text(&binary.right) == "1" {
                    let left = self.text(&binary.left);
                    self.replace(expr, &format!("{left} {operator} 0"));
                }
            }
            Expr::MethodCall(call) if call.args.len() == 1 => {
                let other = match call.method.to_string().as_str() {
                    "min" => "max",
                    "max" => "min",
                    _ => return,
                };
                let receiver = self.text(&call.receiver);
                let argument = self.text(&call.args);
                self.replace(expr, &format!("{receiver}.{other}({argument})"));
            }
            _ => {}
        }
    }
}

/// Whether an expression can be a statement that does something. Declarations and jumps are not included.
fn has_effect(expr: &Expr) -> bool {
    match expr {
        Expr::Assign(_) | Expr::Call(_) | Expr::Try(_) => true,
        Expr::MethodCall(_) => !is_trace(expr),
        Expr::Binary(binary) => matches!(binary.op, BinOp::AddAssign(_) | BinOp::SubAssign(_)),
        _ => false,
    }
}

/// Whether an expression only writes to the trace of a node, or marks a coverage point as reached, which nothing depends on.
fn is_trace(expr: &Expr) -> bool {
    matches!(expr, Expr::MethodCall(call) if ["trace", "reachable", "sometimes"].iter().any(|name| call.method == name))
}

/// Whether a statement only writes to the trace, or prepares it.
fn is_for_trace(statement: &Stmt) -> bool {
    match statement {
        Stmt::Local(_) => true,
        Stmt::Expr(expr, _) => is_trace(expr),
        _ => false,
    }
}

fn is_literal(pattern: &Pat, value: bool) -> bool {
    matches!(pattern, Pat::Lit(literal) if matches!(&literal.lit, Lit::Bool(found) if found.value == value))
}
