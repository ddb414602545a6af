// Types for the seedrandom generators that the runtime uses. @types/seedrandom covers only the main entry point.

declare module 'seedrandom/lib/xor128.js' {
  interface Generator {
    (): number;
    int32(): number;
    quick(): number;
    double(): number;
    state(): object;
  }
  export default function xor128(seed?: string | number, options?: { state?: boolean | object }): Generator;
}

declare module 'seedrandom/lib/alea.js' {
  export { default } from 'seedrandom/lib/xor128.js';
}
