/**
 * The swarm membership of this node: init, join, role changes, unlock and leave, and the state that it stores on disk.
 *
 * <ul>
 *   <li>{@link SwarmNode}, {@link NodeRunner}, {@link RunningNode}, {@link RoleReconciler}, {@link LocationTracker},
 *       {@link ClusterBootstrap}: this node's swarm membership; {@code api} maps its {@code SwarmException} to HTTP.
 *   <li>{@link ClusterSetting}, {@link SettingChecks}: whether a cluster setting is in effect on this node.
 * </ul>
 */
@NullMarked
package io.skep.node;

import org.jspecify.annotations.NullMarked;
