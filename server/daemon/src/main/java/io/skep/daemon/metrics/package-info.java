/** The Prometheus endpoint on {@code metrics-addr}. docs/reference/metrics.md lists what it exports. */
@NullMarked
package io.skep.daemon.metrics;

import org.jspecify.annotations.NullMarked;
