package io.skep.control.status.notification;

import io.skep.wire.Notification;

/**
 * A problem that exists now.
 *
 * @param key stays the same while the problem lasts, unlike its text
 * @param text the headline, the details and the fixes
 * @param url see {@link DashboardLinks}
 */
public record ObservedProblem(String key, Notification.Severity severity, String text, String url, Handling handling) {
    public enum Handling {
        NORMAL,
        /** Expected for a while, as during an upgrade. Sent only if it lasts much longer than usual. */
        EXPECTED,
        /** Planned, or covered by another message. Neither announced nor resolved. */
        MUTED
    }

    String title() {
        return NotificationText.title(text.lines().findFirst().orElse(""));
    }
}
