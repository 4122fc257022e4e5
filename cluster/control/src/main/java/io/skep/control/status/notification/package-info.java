/**
 * Notification channels, and the decisions about which messages they get.
 *
 * <p>Start with {@link ProblemTracker}, {@link NotificationOutbox} and {@link ChannelValidation}.
 */
@NullMarked
package io.skep.control.status.notification;

import org.jspecify.annotations.NullMarked;
