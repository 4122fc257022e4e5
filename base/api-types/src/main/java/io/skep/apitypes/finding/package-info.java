/**
 * Findings and reasons for waiting, with their stable codes.
 *
 * <p>Start with {@link Finding}, {@link FindingCode}, {@link WaitingReason}, {@link TaskEndReason} and
 * {@link OlderPeerReasons}.
 */
@NullMarked
package io.skep.apitypes.finding;

import org.jspecify.annotations.NullMarked;
