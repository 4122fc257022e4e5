/**
 * Findings and reasons for waiting, with their stable codes.
 *
 * <p>Start with {@link Finding}, {@link FindingCode}, {@link WaitingReason} and {@link TaskEndReason}.
 */
@NullMarked
package io.skep.apitypes.finding;

import org.jspecify.annotations.NullMarked;
