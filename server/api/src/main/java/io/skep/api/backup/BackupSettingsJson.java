package io.skep.api.backup;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.wire.BackupSettings;
import java.time.DateTimeException;
import java.time.ZoneId;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/** Validates the backup settings of a request. */
final class BackupSettingsJson {
    private static final int DAY_SECONDS = 86_400;
    private static final int INTERVAL_SECONDS_MIN = 10;
    private static final int KEEP_MAX = 10_000;

    static final BackupSettings DEFAULTS = BackupSettings.newBuilder()
            .setIntervalSeconds(DAY_SECONDS)
            .setOffsetSeconds(3 * 3600)
            .setTimeZone(ZoneId.systemDefault().getId().replace("Etc/UTC", "UTC"))
            .setKeepLast(3)
            .setKeepDaily(7)
            .setKeepWeekly(4)
            .setKeepMonthly(6)
            .setDowntimeLimitSeconds(600)
            .build();

    private BackupSettingsJson() {}

    /** Applies a request's schedule and retention fields to the settings. */
    static void readPolicy(BackupConfiguration in, BackupSettings.Builder settings) {
        read(in.intervalSeconds(), "IntervalSeconds", 0, 31 * DAY_SECONDS, settings::setIntervalSeconds);
        read(in.offsetSeconds(), "OffsetSeconds", 0, DAY_SECONDS - 1, settings::setOffsetSeconds);
        read(
                in.checkIntervalSeconds(),
                "CheckIntervalSeconds",
                0,
                366 * DAY_SECONDS,
                settings::setCheckIntervalSeconds);
        read(
                in.drillIntervalSeconds(),
                "DrillIntervalSeconds",
                0,
                366 * DAY_SECONDS,
                settings::setDrillIntervalSeconds);
        try {
            if (!in.timeZone().isEmpty()) {
                settings.setTimeZone(ZoneId.of(in.timeZone()).getId());
            }
        } catch (DateTimeException _) {
            throw new ApiException(
                    400, "invalid time zone " + in.timeZone() + ": expected one such as Australia/Sydney or UTC");
        }
        read(in.keepLast(), "KeepLast", 1, KEEP_MAX, settings::setKeepLast);
        read(in.keepDaily(), "KeepDaily", 0, KEEP_MAX, settings::setKeepDaily);
        read(in.keepWeekly(), "KeepWeekly", 0, KEEP_MAX, settings::setKeepWeekly);
        read(in.keepMonthly(), "KeepMonthly", 0, KEEP_MAX, settings::setKeepMonthly);
        read(in.maxDowntimeSeconds(), "MaxDowntimeSeconds", 1, DAY_SECONDS, settings::setDowntimeLimitSeconds);
        if (settings.getIntervalSeconds() > 0 && settings.getIntervalSeconds() < INTERVAL_SECONDS_MIN) {
            throw new ApiException(400, "the interval must be at least 10 seconds, or 0 for no schedule");
        }
    }

    private static void read(@Nullable Long value, String name, int min, int max, IntConsumer setter) {
        if (value != null) {
            if (value < min || value > max) {
                throw new ApiException(400, "invalid " + name + " " + value + ": expected " + min + " to " + max);
            }
            setter.accept(value.intValue());
        }
    }
}
