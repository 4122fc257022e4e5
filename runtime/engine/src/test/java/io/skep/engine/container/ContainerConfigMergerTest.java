package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.Ulimit;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Daemon-wide container defaults. */
class ContainerConfigMergerTest {
    private static final HostConfig USUAL = HostConfig.newBuilder()
            .setLogConfig(log("local").putConfig("max-size", "10m").putConfig("cache-disabled", "true"))
            .setResources(limits("nofile", 1024))
            .setShmSize(1 << 20)
            .setIpcMode("shareable")
            .setCgroupnsMode("host")
            .setInit(true)
            .addSecurityOpt("no-new-privileges")
            .addSecurityOpt("seccomp=unconfined")
            .build();

    private static LogConfig.Builder log(String driver) {
        return LogConfig.newBuilder().setType(driver);
    }

    private static Resources limits(String name, long value) {
        return Resources.newBuilder()
                .addUlimits(Ulimit.newBuilder().setName(name).setSoft(value).setHard(value))
                .build();
    }

    private static HostConfig made(HostConfig.Builder user) {
        return ContainerConfigMerger.hostConfig(user.build(), USUAL, true, "runc");
    }

    @Test
    void appliesDaemonDefaults() {
        HostConfig made = made(HostConfig.newBuilder());
        assertThat(made.getLogConfig()).isEqualTo(USUAL.getLogConfig());
        assertThat(made.getResources().getUlimitsList())
                .isEqualTo(USUAL.getResources().getUlimitsList());
        assertThat(made.getShmSize()).isEqualTo(1 << 20);
        assertThat(made.getIpcMode()).isEqualTo("shareable");
        assertThat(made.getCgroupnsMode()).isEqualTo("host");
        assertThat(made.getInit()).isTrue();
        assertThat(made.getSecurityOptList()).isEqualTo(USUAL.getSecurityOptList());
    }

    @Test
    void requestOverridesDaemonDefaults() {
        HostConfig made = made(HostConfig.newBuilder()
                .setLogConfig(LogConfig.newBuilder().putConfig("max-file", "2").putConfig("max-size", "1m"))
                .setResources(limits("nofile", 7))
                .setInit(false)
                .addSecurityOpt("no-new-privileges=false")
                .setPrivileged(true));
        assertThat(made.getLogConfig().getType()).isEqualTo("local");
        assertThat(made.getLogConfig().getConfigMap())
                .isEqualTo(Map.of("max-size", "1m", "max-file", "2", "cache-disabled", "true"));
        assertThat(made.getResources()).isEqualTo(limits("nofile", 7));
        assertThat(made.getInit()).isFalse();
        assertThat(made.getSecurityOptList())
                .as("a privileged container may make all system calls anyhow")
                .containsExactly("no-new-privileges=false");

        assertThat(made(HostConfig.newBuilder().setLogConfig(log("syslog")))
                        .getLogConfig()
                        .getConfigMap())
                .as("options are for the driver they were written for")
                .isEqualTo(Map.of("cache-disabled", "true"));
    }
}
