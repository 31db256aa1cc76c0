//! Turns a description into a doc comment in which rustdoc finds no code to run.

/// Returns the lines of the comment. All code blocks become top-level `text` blocks.
pub(super) fn lines(description: &str) -> Vec<String> {
    // rustc rejects a bare CR and changes of the text direction in comments.
    let is_forbidden = |c: char| {
        c.is_control() && c != '\n'
            || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let text = description.replace('\t', "    ").replace(is_forbidden, " ");
    let mut lines = Vec::<String>::new();
    let mut in_block = false;
    for line in text.trim().lines() {
        let trimmed = line.trim_start();
        let is_fence = (trimmed.starts_with("```") || trimmed.starts_with("~~~"))
            && !trimmed.trim_start_matches('`').contains('`');
        if is_fence {
            in_block = !in_block;
            // The empty line ends an HTML block, which would swallow the fence.
            if in_block && lines.last().is_some_and(|line| !line.is_empty()) {
                lines.push(String::new());
            }
            lines.push(if in_block { "```text" } else { "```" }.to_owned());
        } else {
            lines.push(if in_block { line.to_owned() } else { prose(line) });
        }
    }
    if in_block {
        lines.push("```".to_owned());
    }
    lines
}

/// Returns a line that can't start a code block, even inside a list or a quote.
fn prose(line: &str) -> String {
    let mut text = line.split_whitespace().collect::<Vec<_>>().join(" ");
    while text.contains("```") || text.contains("~~~") {
        text = text.replace("```", "`").replace("~~~", "~");
    }
    // These HTML blocks continue after an empty line.
    let starts = ["<!", "<?", "<pre", "<script", "<style", "<textarea"];
    if starts.iter().any(|start| text.to_lowercase().starts_with(start)) {
        text.insert(0, '\\');
    }
    // An indent of four spaces would start a code block.
    let indent = line.len() - line.trim_start().len();
    if text.is_empty() { text } else { " ".repeat(indent.min(3)) + &text }
}
