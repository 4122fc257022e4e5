/**
 * The Prometheus endpoint on {@code metrics-addr}. docs/reference/metrics.md#metrics lists what it exports.
 *
 * <p>It is idle until the first scrape. Start with {@link MetricsServer}, {@link MetricsScraper},
 * {@link ClusterMetrics} and {@link ContainerMetrics}.
 */
@NullMarked
package io.skep.daemon.metrics;

import org.jspecify.annotations.NullMarked;
