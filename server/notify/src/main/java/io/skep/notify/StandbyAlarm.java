package io.skep.notify;

import io.skep.control.status.notification.NotificationText;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Notification.Event;
import io.skep.wire.Notification.Severity;
import io.skep.wire.SharedState;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A standby's messages about the only manager, which cannot report its own loss. Each channel gets one, and another
 * when the silence ends. They are tracked in memory. Not thread-safe.
 */
public final class StandbyAlarm {
    /** Outlasts a restart of the manager's daemon, also for a channel without a delay. */
    private static final Duration SILENCE_MIN = Duration.ofSeconds(20);

    private static final Logger LOG = LoggerFactory.getLogger(StandbyAlarm.class);

    private final NotificationSender sender;
    private final InstantSource clock;

    /** The manager that each channel has been told of. */
    private final Map<ChannelSettings, String> told = new HashMap<>();

    public StandbyAlarm(NotificationSender sender, InstantSource clock) {
        this.sender = sender;
        this.clock = clock;
    }

    /** Sends what is due; the next call repeats what has failed. */
    public void silent(SharedState.Alarm alarm, Duration length) throws InterruptedException {
        for (ChannelSettings channel : alarm.getChannelsList()) {
            if (!told.containsKey(channel)
                    && length.toSeconds() >= Math.max(channel.getDelaySeconds(), SILENCE_MIN.toSeconds())
                    && send(
                            channel,
                            Event.PROBLEM,
                            Severity.CRITICAL,
                            "manager " + alarm.getManager() + " does not respond",
                            "Its standby " + alarm.getStandby()
                                    + " has lost contact with it, and no backup or other notification can be expected.\n"
                                    + "If it is lost, switch it off, and run this on " + alarm.getStandby()
                                    + ": skep recover")) {
                told.put(channel, alarm.getManager());
            }
        }
    }

    /** Returns whether a channel has yet to learn that the silence has ended. */
    public boolean isRaised() {
        return !told.isEmpty();
    }

    public void ended() throws InterruptedException {
        for (Map.Entry<ChannelSettings, String> each : Map.copyOf(told).entrySet()) {
            if (send(
                    each.getKey(),
                    Event.RESOLVED,
                    Severity.NONE,
                    "the cluster has a manager again",
                    "Manager " + each.getValue() + " is back, or its standby has taken over.")) {
                told.remove(each.getKey());
            }
        }
    }

    private boolean send(ChannelSettings channel, Event event, Severity severity, String title, String body)
            throws InterruptedException {
        Instant now = clock.instant();
        SendResult result = sender.send(
                channel,
                NotificationText.message(event, severity, title, body, now).toBuilder()
                        .setId("standby-" + now.getEpochSecond() + "-" + event.getNumber())
                        .build());
        if (!result.delivered()) {
            LOG.warn("notifications: {}", result.error());
        }
        return result.delivered();
    }
}
