//! Strongly connected components (Tarjan, *Depth-first search and linear graph algorithms*, 1972).
//!
//! The search is iterative, because a dependency chain can be as long as the history. The graph is given as a function, so
//! callers can filter edges without copying them.

/// The component of a vertex that no root reaches.
const UNREACHED: u32 = u32::MAX;

/// Returns the component of each of the vertices `0..count`, or `u32::MAX` if none of the `roots` reaches it. Edges between
/// components lead to lower numbers.
///
/// `next_edge(vertex, cursor)` returns the target of the vertex's next edge, and advances the cursor, which starts at 0.
pub(crate) fn strongly_connected(
    count: usize,
    roots: impl Iterator<Item = u32>,
    next_edge: impl Fn(u32, &mut u32) -> Option<u32>,
) -> Vec<u32> {
    let mut components = vec![UNREACHED; count];
    let mut found = 0;
    // The visited vertices that have no component yet, and the lowest position in that stack that each vertex reaches.
    let mut stack = Vec::new();
    let mut low = vec![UNREACHED; count];
    let mut path = Vec::new();
    for root in roots {
        if low[root as usize] == UNREACHED {
            path.push((root, 0));
        }
        while let Some((vertex, cursor)) = path.last_mut() {
            let at = *vertex as usize;
            if low[at] == UNREACHED {
                low[at] = stack.len() as u32;
                stack.push(*vertex);
            }
            if let Some(to) = next_edge(*vertex, cursor) {
                if low[to as usize] == UNREACHED {
                    path.push((to, 0));
                } else if components[to as usize] == UNREACHED {
                    low[at] = low[at].min(low[to as usize]);
                }
                continue;
            }

            // A vertex that reaches nothing below it on the stack forms a component with everything above it.
            path.pop();
            if stack[low[at] as usize] as usize == at {
                for member in stack.drain(low[at] as usize..) {
                    components[member as usize] = found;
                }
                found += 1;
            } else if let Some(&(parent, _)) = path.last() {
                low[parent as usize] = low[parent as usize].min(low[at]);
            }
        }
    }
    assert!(stack.is_empty(), "every visited vertex has a component");
    components
}

/// Returns the component of each vertex of a graph given as adjacency lists. `target` returns `None` to ignore an edge.
pub(crate) fn from_adjacency_lists<E>(edges: &[Vec<E>], target: impl Fn(&E) -> Option<usize>) -> Vec<usize> {
    let components = strongly_connected(edges.len(), 0..edges.len() as u32, |vertex, cursor| {
        for edge in &edges[vertex as usize][*cursor as usize..] {
            *cursor += 1;
            if let Some(to) = target(edge) {
                return Some(to as u32);
            }
        }
        None
    });
    components.into_iter().map(|component| component as usize).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cycles_share_a_component_and_edges_lead_to_lower_numbers() {
        let edges = [vec![1], vec![2], vec![3, 0], vec![4], vec![3], vec![4]];
        assert_eq!(from_adjacency_lists(&edges, |to| Some(*to)), [1, 1, 1, 0, 0, 2]);
    }
}
