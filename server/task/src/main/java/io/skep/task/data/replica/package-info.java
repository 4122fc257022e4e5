/**
 * This node's DRBD replicas, conversions to and from them, and the trial of DRBD on this host.
 *
 * <p>Start with {@link EngineReplicas}.
 */
@NullMarked
package io.skep.task.data.replica;

import org.jspecify.annotations.NullMarked;
