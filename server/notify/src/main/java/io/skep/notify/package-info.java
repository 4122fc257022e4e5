/**
 * Sends notifications.
 *
 * <ul>
 *   <li>{@link NotificationRunner}, {@link ClusterFindings}, {@link ChannelWorker}, {@link QuorumAlarm},
 *       {@link NotificationSender}, {@link JsonPost}: collects all findings; delivers messages and heartbeats.
 *   <li>{@link AcknowledgementRunner}: ends the acknowledgements of findings that have changed.
 * </ul>
 */
@NullMarked
package io.skep.notify;

import org.jspecify.annotations.NullMarked;
