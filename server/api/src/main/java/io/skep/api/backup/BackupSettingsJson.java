package io.skep.api.backup;

import io.skep.api.http.ApiException;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.backup.restic.ResticLocation;
import io.skep.backup.run.BackupStatus;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import java.util.function.IntConsumer;

/** The JSON form of the backup settings. Credentials are read, but never written. */
final class BackupSettingsJson {
    private static final int DAY_SECONDS = 86_400;
    private static final int INTERVAL_SECONDS_MIN = 10;
    private static final int KEEP_MAX = 10_000;
    private static final int SSH_FILE_LENGTH_MAX = 64 << 10;

    static final BackupSettings DEFAULTS = BackupSettings.newBuilder()
            .setIntervalSeconds(DAY_SECONDS)
            .setOffsetSeconds(3 * 3600)
            .setKeepLast(3)
            .setKeepDaily(7)
            .setKeepWeekly(4)
            .setKeepMonthly(6)
            .setDowntimeLimitSeconds(600)
            .build();

    private BackupSettingsJson() {}

    static BackupRepository repository(JsonIn in) {
        BackupRepository repository = BackupRepository.newBuilder()
                .setLocation(in.text("Location"))
                .setPassword(in.text("Password"))
                .setS3AccessKeyId(in.text("S3AccessKeyID"))
                .setS3SecretAccessKey(in.text("S3SecretAccessKey"))
                .setS3Region(in.text("S3Region"))
                .setSshPrivateKey(in.text("SSHPrivateKey"))
                .setSshKnownHosts(in.text("SSHKnownHosts"))
                .build();
        if (Math.max(
                        repository.getSshPrivateKey().length(),
                        repository.getSshKnownHosts().length())
                > SSH_FILE_LENGTH_MAX) {
            throw new ApiException(400, "the SSH key and the known hosts are limited to 64 KiB each");
        }
        try {
            ResticLocation.validate(repository);
        } catch (IllegalArgumentException e) {
            throw new ApiException(400, String.valueOf(e.getMessage()));
        }
        return repository;
    }

    /** Applies a request's schedule and retention fields to the settings. */
    static void readPolicy(JsonIn in, BackupSettings.Builder settings) {
        read(in, "IntervalSeconds", 0, 31 * DAY_SECONDS, settings::setIntervalSeconds);
        read(in, "OffsetSeconds", 0, DAY_SECONDS - 1, settings::setOffsetSeconds);
        read(in, "CheckIntervalSeconds", 0, 366 * DAY_SECONDS, settings::setCheckIntervalSeconds);
        read(in, "KeepLast", 1, KEEP_MAX, settings::setKeepLast);
        read(in, "KeepDaily", 0, KEEP_MAX, settings::setKeepDaily);
        read(in, "KeepWeekly", 0, KEEP_MAX, settings::setKeepWeekly);
        read(in, "KeepMonthly", 0, KEEP_MAX, settings::setKeepMonthly);
        read(in, "MaxDowntimeSeconds", 1, DAY_SECONDS, settings::setDowntimeLimitSeconds);
        if (settings.getIntervalSeconds() > 0 && settings.getIntervalSeconds() < INTERVAL_SECONDS_MIN) {
            throw new ApiException(400, "the interval must be at least 10 seconds, or 0 for no schedule");
        }
    }

    private static void read(JsonIn in, String name, int min, int max, IntConsumer setter) {
        if (in.has(name)) {
            long value = in.number(name);
            if (value < min || value > max) {
                throw new ApiException(400, "invalid " + name + " " + value + ": expected " + min + " to " + max);
            }
            setter.accept((int) value);
        }
    }

    static void write(JsonOut out, BackupSettings settings) {
        out.text("Location", settings.getRepository().getLocation());
        out.number("IntervalSeconds", settings.getIntervalSeconds());
        out.number("OffsetSeconds", settings.getOffsetSeconds());
        out.number("CheckIntervalSeconds", BackupStatus.checkIntervalSeconds(settings));
        out.number("KeepLast", settings.getKeepLast());
        out.number("KeepDaily", settings.getKeepDaily());
        out.number("KeepWeekly", settings.getKeepWeekly());
        out.number("KeepMonthly", settings.getKeepMonthly());
        out.number("MaxDowntimeSeconds", settings.getDowntimeLimitSeconds());
    }
}
