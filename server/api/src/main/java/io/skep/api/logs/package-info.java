/**
 * The search in the logs of all nodes, including those of removed tasks.
 *
 * <p>It merges them by time, and finds the first failure of a crash loop. Start with {@link ClusterLogSearch},
 * {@link NodeLogStream}, {@link BrokeredLogs} and {@link CrashLoopReport}.
 */
@NullMarked
package io.skep.api.logs;

import org.jspecify.annotations.NullMarked;
