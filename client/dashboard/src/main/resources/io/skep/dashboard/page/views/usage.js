// The usage of all services of the last 30 days, including removed ones.

import { formatBytes, formatCores } from '../lib/format.js';
import { findService } from '../state/model.js';
import { badge, card, link, notice, pageHeader, whenLoaded } from '../ui/components.js';
import { table } from '../ui/table.js';
import { historyCard, recordedUsage, usageCharts } from '../ui/usage-charts.js';

/** @param {import('../ui/usage-charts.js').Series} series */
function summarize({ Name, Stack, Metrics }) {
  const [cpu, memory, disk] = ['CPU', 'MemoryBytes', 'DiskBytes'].map((metric) => (Metrics[metric] ?? []).flatMap((value) => value ?? []));
  return { Name, Stack, cpu: cpu.reduce((sum, value) => sum + value / cpu.length, 0), memory: Math.max(0, ...memory), disk: Math.max(0, ...disk) };
}

/** @param {import('../ui/usage-charts.js').History} history */
const summary = ({ Series, Warnings }) => [
  Warnings.length > 0 && notice('warning', `Incomplete: ${Warnings.join('; ')}.`),
  card('', table({
    label: 'Usage history',
    rows: Series.map(summarize),
    key: (row) => `${row.Name} ${row.Stack}`,
    whenEmpty: 'Nothing was recorded yet. Nodes take a sample every minute.',
    columns: [
      { title: 'Service', sortKey: (row) => row.Name, cell: ({ Name }) => [link(Name, 'usage', Name), ' ', !findService(Name) && badge({ label: 'removed', tone: 'neutral' })] },
      { title: 'Mean CPU', style: 'number', sortKey: (row) => row.cpu, cell: (row) => formatCores(row.cpu) },
      { title: 'Peak memory', style: 'number', sortKey: (row) => row.memory, cell: (row) => formatBytes(row.memory) },
      { title: 'Peak disk', style: 'number', sortKey: (row) => row.disk, cell: (row) => formatBytes(row.disk) },
    ],
  })),
];

/** @param {import('../lib/route.js').Route} route */
export default function usagePage({ id: name }) {
  return name ? [
    pageHeader({ title: name, parent: ['Usage history', 'usage'] }),
    historyCard('Usage', { kind: 'service', name }, usageCharts({}), { range: '30d' }),
  ] : [
    pageHeader({ title: 'Usage history', parent: ['All services', 'services'], subtitle: 'The last 30 days' }),
    whenLoaded(recordedUsage({ kind: 'service', range: '30d', daily: true }), summary),
  ];
}
