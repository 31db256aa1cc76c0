//! Linear-time searches in the graph of types. A graph is the list of each vertex's successors.

use super::{TypeDef, TypeRef};

/// Returns the graph of `defs[first..]`, numbered from 0, with edges to the types in `parts`.
pub(crate) fn of<'a>(
    defs: &'a [TypeDef],
    first: usize,
    parts: impl Fn(&'a TypeDef) -> Vec<&'a TypeRef>,
) -> Vec<Vec<usize>> {
    let successors = |def| {
        let mut all = Vec::new();
        for part in parts(def) {
            part.ty.each_named(&mut |id| all.extend(id.0.checked_sub(first)));
        }
        all
    };
    defs[first..].iter().map(successors).collect()
}

/// Returns for each vertex the first of `targets` that it reaches, which may be itself.
pub(crate) fn first_reached(
    graph: &[Vec<usize>],
    targets: impl Iterator<Item = usize>,
) -> Vec<Option<usize>> {
    let mut predecessors = vec![Vec::new(); graph.len()];
    for (vertex, successors) in graph.iter().enumerate() {
        successors.iter().for_each(|successor| predecessors[*successor].push(vertex));
    }
    let mut reached = vec![None; graph.len()];
    for target in targets {
        let mut pending = vec![target];
        while let Some(vertex) = pending.pop() {
            reached[vertex].get_or_insert(target);
            pending.append(&mut predecessors[vertex]);
        }
    }
    reached
}

/// Lists the vertices that are part of a cycle, by Kosaraju's algorithm.
pub(crate) fn cyclic(graph: &[Vec<usize>]) -> Vec<usize> {
    let mut seen = vec![false; graph.len()];
    let mut finished = Vec::new();
    let mut pending: Vec<_> = (0..graph.len()).map(|vertex| (vertex, false)).collect();
    while let Some((vertex, is_finished)) = pending.pop() {
        if is_finished {
            finished.push(vertex);
        } else if !std::mem::replace(&mut seen[vertex], true) {
            pending.push((vertex, true));
            pending.extend(graph[vertex].iter().map(|successor| (*successor, false)));
        }
    }
    let component = first_reached(graph, finished.into_iter().rev());
    let returns = |at: &usize| graph[*at].iter().any(|next| component[*next] == component[*at]);
    (0..graph.len()).filter(returns).collect()
}
