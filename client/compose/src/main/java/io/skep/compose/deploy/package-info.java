/**
 * Compares a stack with the cluster, applies the difference and waits for the result.
 *
 * <ul>
 *   <li>{@link StackPlanner}, {@link StackBuilds}, {@link StackDeployer}, {@link LeaderDeployment},
 *       {@link DeploymentWatch}: plans with a manager's {@code DryRun}, builds, submits a deployment and follows it.
 *   <li>{@link ImageResolver}, {@link ImagePuller}, {@link RestartPlanner}: a tag's digest, and pulls; the edited files
 *       that a restart brings.
 * </ul>
 */
@NullMarked
package io.skep.compose.deploy;

import org.jspecify.annotations.NullMarked;
