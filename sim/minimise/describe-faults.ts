/** How many of a run's faults its minimised run has kept, as in `1 of 4 faults`. */
export function describeFaultsLeft(left: number, total: number): string {
  return total === 0 ? 'no faults' : `${left} of ${total} fault${total === 1 ? '' : 's'}`;
}
