/**
 * Returns stacks, or a whole host, from the cluster to Docker Compose.
 *
 * <p>It first gathers their data and images on one node. Start with {@link ClusterLeave}, {@link LeavePlan},
 * {@link DataGathering} and {@link ProjectLauncher}.
 */
@NullMarked
package io.skep.provision.leave;

import org.jspecify.annotations.NullMarked;
