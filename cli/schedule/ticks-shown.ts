/** How many ticks of each schedule a preview has. */
export const TICKS_SHOWN = Object.freeze({ usual: 5, max: 1_000 });
