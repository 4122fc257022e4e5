package io.skep.config;

import io.skep.common.EngineException;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.TextDecoder;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Ulimit;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Resolves the default container settings from dockerd's configuration keys. */
final class ContainerDefaults {
    private static final String LOG_DRIVER = "json-file";
    private static final Pattern ULIMIT = Pattern.compile("([a-z]+)=(-?[0-9]{1,18})(?::(-?[0-9]{1,18}))?");
    private static final long PROFILE_BYTES_MAX = 1 << 20;

    private final ConfigurationResolver settings;

    ContainerDefaults(ConfigurationResolver settings) {
        this.settings = settings;
    }

    HostConfig resolve() {
        HostConfig.Builder defaults = HostConfig.newBuilder();
        LogConfig.Builder log = defaults.getLogConfigBuilder().setType(settings.text(ConfigKey.LOG_DRIVER, LOG_DRIVER));
        settings.each(ConfigKey.LOG_OPTS, text -> {
            String[] option = option(text);
            log.putConfig(option[0], option[1]);
        });
        boolean known = LogDrivers.ALL.contains(log.getType());
        settings.check(known && log.getConfigCount() > 0 ? ConfigKey.LOG_OPTS : ConfigKey.LOG_DRIVER, () -> {
            try {
                LogDrivers.checkOptions(log.build());
            } catch (EngineException e) {
                throw new IllegalArgumentException(e.text(), e);
            }
        });
        settings.each(
                ConfigKey.DEFAULT_ULIMITS,
                text -> defaults.getResourcesBuilder().addUlimits(ulimit(text)));
        String size = settings.text(ConfigKey.DEFAULT_SHM_SIZE, "64m", text -> {
            if (ByteSizes.parse(text) == 0) {
                throw new IllegalArgumentException("expected a size greater than 0");
            }
        });
        defaults.setShmSize(ByteSizes.parse(size));
        defaults.setIpcMode(oneOf(ConfigKey.DEFAULT_IPC_MODE, "private", Set.of("private", "shareable")));
        defaults.setCgroupnsMode(oneOf(ConfigKey.DEFAULT_CGROUPNS_MODE, "", Set.of("private", "host")));
        if (settings.isTrue(ConfigKey.INIT)) {
            defaults.setInit(true);
        }
        if (settings.isTrue(ConfigKey.NO_NEW_PRIVILEGES)) {
            defaults.addSecurityOpt("no-new-privileges");
        }
        String profile = settings.text(ConfigKey.SECCOMP_PROFILE, "builtin", ContainerDefaults::profile);
        if (!profile.equals("builtin")) {
            defaults.addSecurityOpt("seccomp=" + profile(profile));
        }
        return defaults.build();
    }

    private String oneOf(ConfigKey key, String standard, Set<String> values) {
        return settings.text(key, standard, text -> {
            if (!text.isEmpty() && !values.contains(text)) {
                throw new IllegalArgumentException("expected "
                        + String.join(" or ", values.stream().sorted().toList()));
            }
        });
    }

    /** Splits an option from its value. */
    static String[] option(String text) {
        int equals = text.indexOf('=');
        if (equals < 1) {
            throw new IllegalArgumentException("expected OPTION=VALUE");
        }
        return new String[] {text.substring(0, equals), text.substring(equals + 1)};
    }

    private static Ulimit ulimit(String text) {
        Matcher matcher = ULIMIT.matcher(text);
        if (!matcher.matches()) {
            throw new IllegalArgumentException("expected NAME=SOFT:HARD, such as nofile=1024:65536");
        }
        long soft = Long.parseLong(matcher.group(2));
        long hard = matcher.group(3) == null ? soft : Long.parseLong(matcher.group(3));
        if (hard >= 0 && soft > hard) {
            throw new IllegalArgumentException("the soft limit exceeds the hard limit");
        }
        return Ulimit.newBuilder()
                .setName(matcher.group(1))
                .setSoft(soft)
                .setHard(hard)
                .build();
    }

    /** Returns the content of a seccomp profile file, which is also the form in which API clients send a profile. */
    private static String profile(String text) {
        if (text.equals("builtin") || text.equals("unconfined")) {
            return text;
        }
        Path file = Path.of(text);
        try {
            if (Files.size(file) > PROFILE_BYTES_MAX) {
                throw new IllegalArgumentException(
                        "too large for a seccomp profile (limit: " + PROFILE_BYTES_MAX + " bytes)");
            }
            return TextDecoder.decode("it", Files.readAllBytes(file));
        } catch (NoSuchFileException e) {
            throw new IllegalArgumentException("file not found; expected a profile file, builtin or unconfined", e);

        } catch (AccessDeniedException e) {
            throw new IllegalArgumentException("failed to read the profile: permission denied", e);
        } catch (IOException e) {
            throw new IllegalArgumentException("failed to read the profile: " + e.getMessage(), e);
        }
    }
}
