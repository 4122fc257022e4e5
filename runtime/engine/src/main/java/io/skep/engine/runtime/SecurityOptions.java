package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.engine.record.HostConfig;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The parsed {@code --security-opt} values.
 *
 * @param seccomp a profile in Docker's format, {@code unconfined}, or empty for the default
 * @param apparmor a profile name, or empty on a host without AppArmor
 * @param noNewPrivileges whether processes are prevented from gaining privileges through exec
 * @param systemPaths whether /proc and /sys are left unmasked
 */
public record SecurityOptions(String seccomp, String apparmor, boolean noNewPrivileges, boolean systemPaths) {
    static final String UNCONFINED = "unconfined";
    private static final Path SELINUX = Path.of("/sys/fs/selinux/enforce");

    /**
     * Parses the options.
     *
     * @throws EngineException INVALID if one is unknown or not supported on this host
     */
    public static SecurityOptions of(HostConfig host) {
        String seccomp = "";
        String apparmor = "";
        boolean noNewPrivileges = false;
        boolean systemPaths = false;
        for (String option : host.getSecurityOptList()) {
            int end = end(option);
            String name = end < 0 ? option : option.substring(0, end);
            String value = end < 0 ? "" : option.substring(end + 1);
            switch (name) {
                case "no-new-privileges" ->
                    noNewPrivileges = switch (value) {
                        case "", "true" -> true;
                        case "false" -> false;
                        default -> throw EngineException.invalid("invalid --security-opt 2: \"" + option + "\"");
                    };
                case "seccomp" -> seccomp = value.equals("builtin") ? "" : value;
                case "apparmor" -> apparmor = value;
                case "systempaths" -> {
                    if (!value.equals(UNCONFINED)) {
                        throw EngineException.invalid("invalid --security-opt 2: \"" + option + "\"");
                    }
                    systemPaths = true;
                }
                case "label" -> {
                    if (!value.equals("disable") || Files.exists(SELINUX)) {
                        throw EngineException.invalid(
                                "--security-opt " + option + " is not supported: this engine sets no SELinux labels");
                    }
                }
                default -> throw EngineException.invalid("invalid --security-opt 2: \"" + option + "\"");
            }
        }
        String profile = AppArmor.OF_HOST.profile(apparmor, host.getPrivileged());
        if (noNewPrivileges) {
            profile = AppArmor.OF_HOST.withoutNewPrivileges(profile, host.getRuntime());
        }
        return new SecurityOptions(seccomp, profile, noNewPrivileges, systemPaths);
    }

    private static int end(String option) {
        int equals = option.indexOf('=');
        int colon = option.indexOf(':');
        return equals < 0 ? colon : colon < 0 ? equals : Math.min(equals, colon);
    }
}
