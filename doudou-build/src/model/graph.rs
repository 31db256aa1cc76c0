//! Linear-time searches in the graph of types. A graph is the list of each vertex's successors.

use super::{TypeDef, TypeRef};

/// Returns the graph of `defs[first..]`, numbered from 0, with edges to the types in `parts`.
pub(crate) fn of<'a>(
    defs: &'a [TypeDef],
    first: usize,
    parts: impl Fn(&'a TypeDef) -> Vec<&'a TypeRef>,
) -> Vec<Vec<usize>> {
    let mut graph = Vec::with_capacity(defs[first..].len());
    for def in &defs[first..] {
        let mut successors = Vec::new();
        for part in parts(def) {
            part.ty.each_named(&mut |id| {
                if let Some(vertex) = id.0.checked_sub(first) {
                    successors.push(vertex);
                }
            });
        }
        graph.push(successors);
    }
    graph
}

/// Returns for each vertex the first of `targets` that it reaches, which may be itself.
pub(crate) fn first_reached(
    graph: &[Vec<usize>],
    targets: impl Iterator<Item = usize>,
) -> Vec<Option<usize>> {
    let mut predecessors = vec![Vec::new(); graph.len()];
    for (vertex, successors) in graph.iter().enumerate() {
        for &successor in successors {
            predecessors[successor].push(vertex);
        }
    }

    let mut reached = vec![None; graph.len()];
    for target in targets {
        let mut pending = vec![target];
        while let Some(vertex) = pending.pop() {
            reached[vertex].get_or_insert(target);
            // This empties the list of predecessors, so each edge is followed only once.
            pending.append(&mut predecessors[vertex]);
        }
    }
    reached
}

/// Lists the vertices that are part of a cycle, by Kosaraju's algorithm.
pub(crate) fn cyclic(graph: &[Vec<usize>]) -> Vec<usize> {
    // In this order, each vertex gets a target that identifies its strongly connected component.
    let component = first_reached(graph, postorder(graph).into_iter().rev());
    let has_edge_in_component = |&vertex: &usize| {
        graph[vertex].iter().any(|&successor| component[successor] == component[vertex])
    };
    (0..graph.len()).filter(has_edge_in_component).collect()
}

/// Lists all vertices in the order in which a depth-first search leaves them.
fn postorder(graph: &[Vec<usize>]) -> Vec<usize> {
    enum Step {
        Enter(usize),
        Leave(usize),
    }

    let mut seen = vec![false; graph.len()];
    let mut order = Vec::new();
    let mut pending: Vec<Step> = (0..graph.len()).map(Step::Enter).collect();
    while let Some(step) = pending.pop() {
        match step {
            Step::Enter(vertex) if seen[vertex] => {}
            Step::Enter(vertex) => {
                seen[vertex] = true;
                pending.push(Step::Leave(vertex));
                pending.extend(graph[vertex].iter().copied().map(Step::Enter));
            }
            Step::Leave(vertex) => order.push(vertex),
        }
    }
    order
}
