//! Refuses chains of operators or branches that are too long to compile.
//!
//! minijinja limits the nesting of brackets and blocks, but a chain such as `a ~ b ~ c` is nested
//! too. Its compiler needs quadratic time for such a chain, and a stack frame for each link. The
//! fuel counts only later, during a rendering.

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;

/// The maximum number of operators in an expression, and of `elif` in a condition.
pub(super) const MAX_CHAIN: usize = 1_000;

/// The line in which the first chain gets too long. Errors of syntax are left to the parser.
pub(super) fn find(text: &str, syntax: SyntaxConfig) -> Option<usize> {
    let mut operators = 0;
    // For each open bracket, the operators before it. Each item of a list starts with these.
    let mut before_brackets = Vec::new();
    // For each open `if`, its branches.
    let mut branches = Vec::new();
    let mut starts_statement = false;
    for (token, span) in tokenize(text, false, syntax).map_while(Result::ok) {
        match token {
            Token::VariableStart | Token::BlockStart => operators = 0,
            Token::Ident("if") if starts_statement => branches.push(0),
            Token::Ident("elif") if starts_statement => *branches.last_mut()? += 1,
            Token::Ident("endif") if starts_statement => drop(branches.pop()),
            Token::BracketOpen | Token::ParenOpen | Token::BraceOpen => {
                before_brackets.push(operators);
            }
            Token::Comma => operators = before_brackets.last().copied().unwrap_or(0),
            Token::BracketClose | Token::ParenClose | Token::BraceClose => {
                operators = before_brackets.pop()?;
            }
            Token::Tilde
            | Token::Plus
            | Token::Minus
            | Token::Mul
            | Token::Div
            | Token::FloorDiv
            | Token::Mod
            | Token::Pow
            | Token::Pipe
            | Token::Ident("and" | "or" | "if") => operators += 1,
            _ => {}
        }
        if operators > MAX_CHAIN || branches.last() > Some(&MAX_CHAIN) {
            return Some(span.start_line.into());
        }
        starts_statement = matches!(token, Token::BlockStart);
    }
    None
}
