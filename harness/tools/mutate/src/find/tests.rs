use super::*;

/// All changes of a source, each as `line: expression → replacement`.
fn changes(source: &str) -> Vec<String> {
    let edits = find("src/lib.rs", source).unwrap().edits;
    let change = |Mutant { line, expression, replacement, .. }: Mutant| {
        format!("{line}: {expression} → {replacement}")
    };
    edits.into_iter().map(|edit| change(edit.mutant)).collect()
}

#[test]
fn conditions_statements_and_returned_values_are_changed() {
    let source = "\
fn lead(&mut self, round: u64) -> bool {
    if self.round < round && !self.done {
        self.round = round;
        return false;
    }
    true
}
";
    let expected = [
        "2: self.round < round && !self.done → false",
        "2: self.round < round && !self.done → self.round < round || !self.done",
        "2: self.round < round → true",
        "2: self.round < round → self.round <= round",
        "2: !self.done → self.done",
        "2: !self.done → true",
        "3: self.round = round → ()",
        "4: false → true",
        "6: true → false",
    ];
    assert_eq!(changes(source), expected);
}

#[test]
fn a_condition_that_declares_variables_can_only_fail() {
    let source =
        "fn f() {\n    while let Some(x) = next()\n        && x != 1\n    {\n        g(x);\n    }\n}\n";
    let expected = [
        "2: let Some(x) = next() && x != 1 → false",
        "3: x != 1 → true",
        "3: x != 1 → x == 1",
        "5: g(x) → ()",
    ];
    assert_eq!(changes(source), expected);
}

#[test]
fn numbers_change_by_one() {
    let source = "fn f(a: u64, b: u64) -> u64 {\n    (a - 1).max(b + a)\n}\n";
    let expected = [
        "1: fn f(…) -> u64 → 0",
        "2: (a - 1).max(b + a) → (a - 1).min(b + a)",
        "2: a - 1 → a + 1",
        "2: a - 1 → a - 0",
        "2: b + a → b - a",
    ];
    assert_eq!(changes(source), expected);
}

#[test]
fn values_of_branches_are_known_from_the_function() {
    let source = "\
fn f(&mut self) {
    match self.x {
        1 => self.a(),
        2 if self.ready => return self.b(),
        _ => {}
    }
}
";
    let expected = ["3: self.a() → ()", "4: self.ready → true", "4: self.ready → false", "4: self.b() → ()"];
    assert_eq!(changes(source), expected);
}

#[test]
fn planted_bugs_are_left_alone() {
    let source = "\
fn f(&mut self) {
    let late = self.bugs.has(Bug::Late);
    if self.bugs.has(Bug::Lost) {
        self.a();
    } else {
        self.b();
    }
    if self.ready || late {
        self.d();
        out.trace(\"late\", self.x + 1);
    }
    if self.ready && late {
        self.c();
    }
}
";
    let expected = ["6: self.b() → ()", "8: self.ready → true", "8: self.ready → false", "9: self.d() → ()"];
    assert_eq!(changes(source), expected);
}

#[test]
fn tests_constants_and_texts_are_left_alone() {
    let source = "\
const N: usize = 1 + 2;
const fn f(x: u8) -> bool { x < 3 }
#[test]
fn g() { h(); }
#[cfg(test)]
mod tests { fn g() { h(); } }
#[cfg(test)]
mod fixtures;
mod real;
impl fmt::Display for X { fn fmt(&self) -> bool { self.x < 3 } }
fn k() { let _ = [x; 1 + 2]; }
fn l() { if self.x < 3 { out.trace(\"small\", self.x + 1); } }
";
    let found = find("src/lib.rs", source).unwrap();
    assert!(found.edits.is_empty(), "{:?}", found.edits);
    assert_eq!(found.modules, ["real"]);
}

#[test]
fn an_expression_of_several_lines_is_reported_on_one() {
    let source = "fn f() {\n    x\n        .y( // why\n            1,\n        )\n        .z();\n}\n";
    assert_eq!(changes(source), ["2: x.y(1,).z() → ()"]);
    let mutant = find("src/lib.rs", source).unwrap().edits.remove(0).mutant;
    assert_eq!((mutant.line, mutant.column, mutant.function.as_str()), (2, 5, "f"));
}
