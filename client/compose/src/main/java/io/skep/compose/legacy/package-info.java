/**
 * The client-side deployment engine, for managers that cannot carry out a deployment. It is used only through
 * {@link io.skep.compose.deploy.LegacyEngine}.
 *
 * <p>It deploys for older managers, or a stack that is too large for the leader, and restores its own rollback records.
 * Start with {@link ClientSideEngine}, {@link DirectDeployer} and {@link RecordedRollback}.
 */
@NullMarked
package io.skep.compose.legacy;

import org.jspecify.annotations.NullMarked;
