/**
 * The endpoints for the history of usage and availability: {@link UsageHistoryEndpoints} and
 * {@link AvailabilityEndpoints}.
 */
@NullMarked
package io.skep.api.usage;

import org.jspecify.annotations.NullMarked;
