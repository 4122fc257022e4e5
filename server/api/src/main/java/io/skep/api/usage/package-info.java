/**
 * The usage history: each node samples and stores its own, and a manager adds them up on request.
 *
 * <ul>
 *   <li>{@link UsageSampler}, {@link UsageHistory}, {@link UsageHistoryEndpoints}: the usage history: sampled and
 *       stored by each node, added up by a manager.
 *   <li>{@link AvailabilityRunner}, {@link AvailabilityHistory}, {@link AppTimeline}: the apps' availability: each
 *       manager records it outside Raft, and fills its gaps from the others.
 * </ul>
 */
@NullMarked
package io.skep.api.usage;

import org.jspecify.annotations.NullMarked;
