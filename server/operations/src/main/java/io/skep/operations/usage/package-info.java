/**
 * The history of usage and availability, which is stored outside Raft.
 *
 * <p>Each node samples its own usage ({@link UsageSampler}, {@link UsageHistory}). Each manager records the apps'
 * states, and fills its gaps from the others ({@link AvailabilityRunner}, {@link AvailabilityHistory}).
 */
@NullMarked
package io.skep.operations.usage;

import org.jspecify.annotations.NullMarked;
