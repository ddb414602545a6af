import type { Registry } from 'prom-client';
import type { CertificateFiles } from '../certificates/certificate-files.js';
import type { Prometheus } from './prometheus.js';

export type CertificateInUse = Pick<CertificateFiles, 'field' | 'endsMs'>;

export function certificateMetrics(
  { Gauge }: Prometheus,
  register: Registry,
  certificates: readonly CertificateInUse[],
): void {
  new Gauge({
    name: 'orrery_certificate_expiry_timestamp_seconds',
    help: 'When a certificate in use ends, by its field in the configuration.',
    labelNames: ['field'],
    registers: [register],
    collect() {
      for (const { field, endsMs } of certificates) this.set({ field }, endsMs / 1000);
    },
  });
}
