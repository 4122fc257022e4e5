package io.skep.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.image.RegistrySettings;
import io.skep.common.network.HostAndPort;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.config.Configuration.LogFormat;
import io.skep.config.Configuration.LogLevel;
import io.skep.config.Configuration.TlsMode;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.Ulimit;
import io.skep.wire.DiscreteGenericResource;
import io.skep.wire.GenericResource;
import io.skep.wire.NamedGenericResource;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigurationTest {
    /** Each key with a value that is not its default; a new key fails {@link #fullMapping()} until it is here. */
    private static final String EVERYTHING = """
            {
              "hosts": ["tcp://0.0.0.0:2376", "fd://api", "unix:///run/x.sock"],
              "group": "wheel",
              "tls": true,
              "tlsverify": true,
              "tlscacert": "/certs/docker-ca.pem",
              "tlscert": "/certs/server-cert.pem",
              "tlskey": "/certs/server-key.pem",
              "tls-provider": "jdk",
              "insecure-plain-tcp": true,
              "min-api-version": "1.44",
              "data-root": "/srv/skep",
              "exec-root": "/run/other",
              "shared-volume-root": "/mnt/pool/skep",
              "cdi-spec-dirs": ["/opt/cdi"],
              "disk-gc": false,
              "pidfile": "/run/other.pid",
              "labels": ["zone=a", "disk=ssd=fast"],
              "node-generic-resources": ["gpu=UUID1", "gpu=UUID2", "slots=3"],
              "default-address-pools": [{"base": "10.10.0.0/16", "size": 24}],
              "bridge": "none",
              "bip": "172.30.0.1/16",
              "bip6": "fd00:5::1/64",
              "fixed-cidr": "172.30.4.0/24",
              "fixed-cidr-v6": "fd00:5::100/120",
              "default-gateway": "172.30.0.9",
              "default-gateway-v6": "fd00:5::9",
              "ipv6": true,
              "mtu": 1400,
              "icc": false,
              "ip": "127.0.0.1",
              "ip-masq": false,
              "ip-forward": false,
              "ip-forward-no-drop": true,
              "iptables": true,
              "ip6tables": true,
              "userland-proxy": false,
              "host-gateway-ips": ["10.0.0.7", "fd00::7"],
              "default-network-opts": {"bridge": {"com.docker.network.driver.mtu": "1400"}},
              "dns": ["10.0.0.53", "fd00::53"],
              "dns-opts": ["ndots:2"],
              "dns-search": ["hive.example"],
              "audit-syslog": "udp://logs.example:514",
              "lan-domain": "Home.",
              "lan-interface": "eth2",
              "lan-clients": ["203.0.113.9", "2001:db8::7/64"],
              "swarm-default-advertise-addr": "eth1",
              "swarm-advertise-addr": "10.0.0.9",
              "registry-for-docker": "/var/lib/docker",
              "swarm-managers": ["10.0.0.1", "manager.example:2400", "fd00::1"],
              "debug": true,
              "log-level": "error",
              "log-format": "json",
              "raw-logs": true,
              "metrics-addr": "127.0.0.1:9323",
              "metrics-containers": true,
              "shutdown-timeout": 30,
              "state-backup-interval": 600,
              "engine": "none",
              "containerd": "/run/containerd/containerd.sock",
              "runtimes": {"crun": {"path": "/usr/bin/crun"}},
              "default-runtime": "crun",
              "builder": {"gc": {"defaultKeepStorage": "2GB"}},
              "cgroup-parent": "/skep",
              "log-driver": "local",
              "log-opts": {"max-size": "10m", "max-file": "3"},
              "default-ulimits": {"nofile": {"Name": "nofile", "Hard": 64000, "Soft": 1024}},
              "default-shm-size": "0.5g",
              "default-ipc-mode": "shareable",
              "default-cgroupns-mode": "host",
              "init": true,
              "no-new-privileges": true,
              "seccomp-profile": "unconfined",
              "proxies": {
                "http-proxy": "http://proxy.example:3128",
                "https-proxy": "http://proxy.example:3129",
                "no-proxy": "*.example,10.0.0.0/8"
              },
              "registry-mirrors": ["https://mirror.example"],
              "insecure-registries": ["registry.example:5000", "10.0.0.0/8"],
              "max-concurrent-downloads": 2,
              "max-concurrent-uploads": 4,
              "max-download-attempts": 7
            }
            """;

    private static final Configuration EVERYTHING_RESOLVED = new Configuration(
            List.of(
                    new ListenHost.Tcp("0.0.0.0", 2376),
                    new ListenHost.Inherited("api"),
                    new ListenHost.Unix(Path.of("/run/x.sock"))),
            "wheel",
            true,
            new Configuration.Tls(
                    TlsMode.MUTUAL,
                    Path.of("/certs/docker-ca.pem"),
                    Path.of("/certs/server-cert.pem"),
                    Path.of("/certs/server-key.pem"),
                    Configuration.TlsProvider.JDK),
            true,
            "1.44",
            Path.of("/srv/skep"),
            Path.of("/run/other"),
            Optional.of(Path.of("/run/other.pid")),
            Map.of("zone", "a", "disk", "ssd=fast"),
            List.of(
                    named("gpu", "UUID1"),
                    named("gpu", "UUID2"),
                    GenericResource.newBuilder()
                            .setDiscreteResourceSpec(DiscreteGenericResource.newBuilder()
                                    .setKind("slots")
                                    .setValue(3))
                            .build()),
            new Configuration.Swarm(
                    "eth1",
                    "10.0.0.9",
                    List.of(
                            new HostAndPort("10.0.0.1", 2377),
                            new HostAndPort("manager.example", 2400),
                            new HostAndPort("fd00::1", 2377)),
                    Optional.of(Path.of("/var/lib/docker")),
                    Duration.ofMinutes(10)),
            new Configuration.Lan(
                    "home", List.of(Subnet.parse("203.0.113.9/32"), Subnet.parse("2001:db8::/64")), "eth2"),
            new Configuration.Log(LogLevel.DEBUG, LogFormat.JSON),
            "udp://logs.example:514",
            Optional.of(new Configuration.Metrics(new HostAndPort("127.0.0.1", 9323), true)),
            Optional.of(Duration.ofSeconds(30)),
            new Configuration.Engine(
                    false,
                    "/run/containerd/containerd.sock",
                    Map.of("runc", "runc", "crun", "/usr/bin/crun"),
                    "crun",
                    "/skep",
                    new RegistrySettings(
                            List.of("https://mirror.example"),
                            List.of("registry.example:5000", "10.0.0.0/8"),
                            RegistrySettings.DEFAULT.certificates(),
                            Map.of(
                                    "HTTP_PROXY", "http://proxy.example:3128",
                                    "HTTPS_PROXY", "http://proxy.example:3129",
                                    "NO_PROXY", "*.example,10.0.0.0/8"),
                            2,
                            4,
                            7,
                            RegistrySettings.DEFAULT.retryDelay(),
                            RegistrySettings.DEFAULT.readTimeout()),
                    new NetworkSettings(
                            List.of(NetworkSettings.Pool.of("10.10.0.0/16", 24)),
                            new NetworkSettings.DefaultBridge(
                                    "none",
                                    new NetworkSettings.Addresses("172.30.0.1/16", "172.30.4.0/24", "172.30.0.9"),
                                    Optional.of(new NetworkSettings.Addresses(
                                            "fd00:5::1/64", "fd00:5::100/120", "fd00:5::9")),
                                    1400,
                                    false,
                                    false,
                                    "127.0.0.1"),
                            NetworkSettings.Forwarding.UNCHANGED,
                            List.of("10.0.0.7", "fd00::7"),
                            Map.of("bridge", Map.of("com.docker.network.driver.mtu", "1400")),
                            List.of("10.0.0.53", "fd00::53"),
                            List.of("hive.example"),
                            List.of("ndots:2"),
                            NetworkSettings.Ipv6Relay.LOOPBACK),
                    HostConfig.newBuilder()
                            .setLogConfig(LogConfig.newBuilder()
                                    .setType("local")
                                    .putConfig("max-size", "10m")
                                    .putConfig("max-file", "3"))
                            .setResources(Resources.newBuilder()
                                    .addUlimits(Ulimit.newBuilder()
                                            .setName("nofile")
                                            .setSoft(1024)
                                            .setHard(64000)))
                            .setShmSize(512 << 20)
                            .setIpcMode("shareable")
                            .setCgroupnsMode("host")
                            .setInit(true)
                            .addSecurityOpt("no-new-privileges")
                            .addSecurityOpt("seccomp=unconfined")
                            .build(),
                    2L << 30,
                    Optional.of(Path.of("/mnt/pool/skep")),
                    List.of(Path.of("/opt/cdi")),
                    Optional.of(false)));

    private static final HostEnvironment LINUX = new HostEnvironment(Map.of(), false, Path.of("/root"), false);

    @TempDir
    Path directory;

    @Test
    void defaults() {
        assertThat(load("{}").configuration())
                .isEqualTo(new Configuration(
                        List.of(new ListenHost.Unix(Path.of("/var/run/docker.sock"))),
                        "docker",
                        false,
                        new Configuration.Tls(
                                TlsMode.OFF,
                                Path.of("/root/.docker/ca.pem"),
                                Path.of("/root/.docker/cert.pem"),
                                Path.of("/root/.docker/key.pem"),
                                Configuration.TlsProvider.AUTO),
                        false,
                        "1.24",
                        Path.of("/var/lib/skep"),
                        Path.of("/run/skep"),
                        Optional.of(Path.of("/run/skepd.pid")),
                        Map.of(),
                        List.of(),
                        new Configuration.Swarm("", "", List.of(), Optional.empty(), Duration.ofHours(1)),
                        new Configuration.Lan("", List.of(), ""),
                        new Configuration.Log(LogLevel.INFO, LogFormat.TEXT),
                        "",
                        Optional.empty(),
                        Optional.of(Duration.ofSeconds(15)),
                        new Configuration.Engine(
                                true,
                                "",
                                Map.of("runc", "runc"),
                                "",
                                "",
                                RegistrySettings.DEFAULT,
                                NetworkSettings.DEFAULT,
                                HostConfig.newBuilder()
                                        .setLogConfig(LogConfig.newBuilder().setType("json-file"))
                                        .setShmSize(64 << 20)
                                        .setIpcMode("private")
                                        .build(),
                                10L << 30,
                                Optional.empty(),
                                List.of(Path.of("/etc/cdi"), Path.of("/var/run/cdi")),
                                Optional.empty())));
    }

    @Test
    void defaultsAreExplainedAsSuch() {
        assertThat(load("{}").values())
                .allSatisfy(value -> assertThat(value.sources()).containsExactly(new SettingSource.Default()))
                .extracting(LoadedConfiguration.Value::key)
                .containsExactlyElementsOf(Arrays.stream(ConfigKey.values())
                        // One row for each of its two default directories.
                        .flatMap(key -> Collections.nCopies(key == ConfigKey.CDI_SPEC_DIRS ? 2 : 1, key.key).stream())
                        .toList());
    }

    @Test
    void fullMapping() {
        LoadedConfiguration loaded = load(EVERYTHING);
        assertThat(loaded.configuration()).isEqualTo(EVERYTHING_RESOLVED);
        assertThat(loaded.values())
                .as("each key is in the sample, so none has its default")
                .allSatisfy(
                        value -> assertThat(value.sources()).singleElement().isInstanceOf(SettingSource.File.class));
    }

    @Test
    void fullMappingByFlags() {
        LoadedConfiguration loaded = load(
                "{}",
                "-H=tcp://0.0.0.0:2376",
                "-H",
                "fd://api",
                "--host",
                "unix:///run/x.sock",
                "-G",
                "wheel",
                "--tls",
                "--tlsverify",
                "--min-api-version=1.44",
                "--tlscacert=/certs/docker-ca.pem",
                "--tlscert=/certs/server-cert.pem",
                "--tlskey=/certs/server-key.pem",
                "--tls-provider=jdk",
                "--insecure-plain-tcp",
                "--data-root=/srv/skep",
                "--exec-root=/run/other",
                "--shared-volume-root=/mnt/pool/skep",
                "--cdi-spec-dir=/opt/cdi",
                "--disk-gc=false",
                "-p",
                "/run/other.pid",
                "--label=zone=a",
                "--label=disk=ssd=fast",
                "--node-generic-resource=gpu=UUID1",
                "--node-generic-resource=gpu=UUID2",
                "--node-generic-resource=slots=3",
                "--default-address-pool=base=10.10.0.0/16,size=24",
                "-b",
                "none",
                "--bip=172.30.0.1/16",
                "--bip6=fd00:5::1/64",
                "--fixed-cidr=172.30.4.0/24",
                "--fixed-cidr-v6=fd00:5::100/120",
                "--default-gateway=172.30.0.9",
                "--default-gateway-v6=fd00:5::9",
                "--ipv6",
                "--mtu=1400",
                "--icc=false",
                "--ip=127.0.0.1",
                "--ip-masq=false",
                "--ip-forward=false",
                "--ip-forward-no-drop",
                "--iptables",
                "--ip6tables=true",
                "--userland-proxy=false",
                "--host-gateway-ip=10.0.0.7",
                "--host-gateway-ip=fd00::7",
                "--default-network-opt=bridge=com.docker.network.driver.mtu=1400",
                "--dns=10.0.0.53",
                "--dns=fd00::53",
                "--dns-opt=ndots:2",
                "--dns-search=hive.example",
                "--audit-syslog=udp://logs.example:514",
                "--lan-domain=Home.",
                "--lan-interface=eth2",
                "--lan-client=203.0.113.9",
                "--lan-client=2001:db8::7/64",
                "--swarm-default-advertise-addr=eth1",
                "--swarm-advertise-addr=10.0.0.9",
                "--swarm-manager=10.0.0.1",
                "--swarm-manager=manager.example:2400",
                "--swarm-manager=fd00::1",
                "--registry-for-docker=/var/lib/docker",
                "-D",
                "-l",
                "error",
                "--log-format=json",
                "--raw-logs",
                "--metrics-addr=127.0.0.1:9323",
                "--metrics-containers",
                "--shutdown-timeout=30",
                "--state-backup-interval=600",
                "--engine=none",
                "--containerd=/run/containerd/containerd.sock",
                "--add-runtime=crun=/usr/bin/crun",
                "--default-runtime=crun",
                "--cgroup-parent=/skep",
                "--log-driver=local",
                "--log-opt=max-size=10m",
                "--log-opt",
                "max-file=3",
                "--default-ulimit=nofile=1024:64000",
                "--default-shm-size=512m",
                "--build-cache=2GB",
                "--default-ipc-mode=shareable",
                "--default-cgroupns-mode=host",
                "--init",
                "--no-new-privileges",
                "--seccomp-profile=unconfined",
                "--http-proxy=http://proxy.example:3128",
                "--https-proxy=http://proxy.example:3129",
                "--no-proxy=*.example,10.0.0.0/8",
                "--registry-mirror=https://mirror.example",
                "--insecure-registry=registry.example:5000",
                "--insecure-registry=10.0.0.0/8",
                "--max-concurrent-downloads=2",
                "--max-concurrent-uploads=4",
                "--max-download-attempts=7");
        assertThat(loaded.configuration()).isEqualTo(EVERYTHING_RESOLVED);
        assertThat(loaded.values())
                .allSatisfy(
                        value -> assertThat(value.sources()).singleElement().isInstanceOf(SettingSource.Flag.class));
    }

    @Test
    void readsBuildCacheSizeFromDockerKeys() {
        assertThat(load("{}").configuration().engine().buildCacheBytes()).isEqualTo(10L << 30);
        assertThat(load("{\"builder\": {\"gc\": {\"enabled\": true, \"defaultKeepStorage\": \"2GB\"}}}")
                        .configuration()
                        .engine()
                        .buildCacheBytes())
                .isEqualTo(2L << 30);
        assertThat(
                        load("{\"builder\": {\"gc\": {\"policy\": [{\"keepStorage\": \"1GB\", \"filter\": [\"unused-for=2h\"]},"
                                        + " {\"keepStorage\": \"3GB\", \"all\": true}]}}}")
                                .configuration()
                                .engine()
                                .buildCacheBytes())
                .isEqualTo(3L << 30);
        assertThat(load("{\"builder\": {\"gc\": {\"enabled\": false}}}")
                        .configuration()
                        .engine()
                        .buildCacheBytes())
                .isEqualTo(Long.MAX_VALUE);
        assertThatThrownBy(() -> load("{\"builder\": {\"gc\": {\"defaultKeepStorage\": \"much\"}}}"))
                .hasMessageContaining("\"defaultKeepStorage\" of \"builder\": invalid size \"much\"");
    }

    @Test
    void runtimesAreKnownByName() {
        assertThat(load("{\"runtimes\": {\"a\": {\"path\": \"/a\"}}}", "--add-runtime=b=/b")
                        .configuration()
                        .engine()
                        .runtimes())
                .isEqualTo(Map.of("runc", "runc", "a", "/a", "b", "/b"));
        assertThatThrownBy(() -> load("{\"default-runtime\": \"kata\"}"))
                .hasMessageContaining("\"kata\": unknown runtime; expected one of runc");
        assertThat(load("{\"runtimes\": {\"nvidia\": {\"args\": [], \"path\": \"nvidia-container-runtime\"},"
                                + " \"loud\": {\"path\": \"/b\", \"runtimeArgs\": [\"--debug\", \"--log=/l\"]}}}")
                        .configuration()
                        .engine()
                        .runtimes())
                .isEqualTo(Map.of("runc", "runc", "nvidia", "nvidia-container-runtime", "loud", "/b --debug --log=/l"));
        assertThatThrownBy(() -> load("{\"runtimes\": {\"a\": {\"runtimeType\": \"io.containerd.kata.v2\"}}}"))
                .hasMessageContaining("only runc-compatible runtimes with a \"path\"");
        assertThatThrownBy(() -> load("{\"engine\": \"podman\"}")).hasMessageContaining("expected containerd or none");
    }

    @Test
    void flagOverridesFileOverridesEnvironment() {
        HostEnvironment environment = new HostEnvironment(
                Map.of("DOCKER_TLS_VERIFY", "1", "DOCKER_CERT_PATH", "/env"), false, Path.of("/root"), false);
        LoadedConfiguration loaded = load(
                "{\"tlscacert\": \"/file/ca.pem\", \"tlscert\": \"/file/cert.pem\"}",
                environment,
                "--tlscert=/flag/cert.pem");
        assertThat(loaded.configuration().tls())
                .isEqualTo(new Configuration.Tls(
                        TlsMode.MUTUAL,
                        Path.of("/file/ca.pem"),
                        Path.of("/flag/cert.pem"),
                        Path.of("/env/key.pem"),
                        Configuration.TlsProvider.AUTO));
        assertThat(sources(loaded, "tlsverify")).isEqualTo("environment DOCKER_TLS_VERIFY");
        assertThat(sources(loaded, "tlscacert")).isEqualTo(file() + ":1:15");
        assertThat(sources(loaded, "tlscert")).isEqualTo("flag --tlscert");
        assertThat(sources(loaded, "tlskey")).isEqualTo("environment DOCKER_CERT_PATH");
        assertThat(sources(loaded, "data-root")).isEqualTo("default");
    }

    @Test
    void mergesAndDeduplicatesHosts() {
        LoadedConfiguration loaded = load(
                "{\"tlsverify\": true, \"hosts\": [\"tcp://0.0.0.0:2376\", \"fd://\"]}",
                "-H=fd://*",
                "-H=tcp://0.0.0.0",
                "-H=unix://");
        assertThat(loaded.configuration().hosts())
                .containsExactly(
                        new ListenHost.Tcp("0.0.0.0", 2376),
                        new ListenHost.Inherited(""),
                        new ListenHost.Unix(Path.of("/var/run/docker.sock")));
        assertThat(sources(loaded, "hosts"))
                .isEqualTo(file() + ":1:31, flag --host; " + file() + ":1:53, flag --host; flag --host");
    }

    @Test
    void defaultsToInheritedSockets() {
        HostEnvironment activated = new HostEnvironment(Map.of(), false, Path.of("/root"), true);
        assertThat(load("{}", activated).configuration().hosts()).containsExactly(new ListenHost.Inherited(""));
        assertThat(load("{}", activated, "-H=unix:///x").configuration().hosts())
                .containsExactly(new ListenHost.Unix(Path.of("/x")));
    }

    @Test
    void aFlagReplacesTheLabelOfTheSameKey() {
        LoadedConfiguration loaded = load("{\"labels\": [\"zone=a\", \"disk=ssd\"]}", "--label=zone=b");
        assertThat(loaded.configuration().labels()).isEqualTo(Map.of("zone", "b", "disk", "ssd"));
        assertThat(sources(loaded, "labels")).isEqualTo("flag --label; " + file() + ":1:23");
    }

    @Test
    void lastRepeatedFlagWins() {
        assertThat(load("{\"debug\": true}", "-D", "--debug=false", "--data-root=/a", "--data-root=/b")
                        .configuration())
                .satisfies(configuration -> {
                    assertThat(configuration.log().level()).isEqualTo(LogLevel.INFO);
                    assertThat(configuration.dataRoot()).isEqualTo(Path.of("/b"));
                });
    }

    /** Docker's documented example sets most keys to the empty string, which dockerd treats as unset. */
    @Test
    void emptyStringMeansUnset() {
        Configuration empty = load("{\"data-root\": \"\", \"exec-root\": \"\", \"pidfile\": \"\", \"log-level\": \"\","
                        + " \"tlscacert\": \"\", \"swarm-default-advertise-addr\": \"\", \"hosts\": [], \"labels\": []}")
                .configuration();
        assertThat(empty).isEqualTo(load("{}").configuration());
    }

    @Test
    void noPidFileOnRequest() {
        assertThat(load("{}", "--pidfile=").configuration().pidFile()).isEmpty();
    }

    @Test
    void theDefaultFileMayBeMissingButANamedOneMayNot() {
        assertThat(LoadedConfiguration.load(DaemonArguments.parse(List.of()), windows())
                        .file())
                .isEmpty();
        Path missing = directory.resolve("missing.json");
        assertThatThrownBy(() -> LoadedConfiguration.load(
                        DaemonArguments.parse(List.of("--config-file", missing.toString())), LINUX))
                .hasMessage(missing + ": configuration file not found; create it or check --config-file");
        assertThatThrownBy(() ->
                        LoadedConfiguration.load(DaemonArguments.parse(List.of("--config-file", "/dev/zero")), LINUX))
                .hasMessageContaining("/dev/zero: too large for a configuration file (limit: 1048576 bytes)");
    }

    @Test
    void usesWindowsDefaultPaths() {
        Configuration configuration = LoadedConfiguration.load(DaemonArguments.parse(List.of()), windows())
                .configuration();
        assertThat(windows().defaultConfigurationFile()).isEqualTo(directory.resolve("skep/daemon.json"));
        assertThat(configuration.dataRoot()).isEqualTo(directory.resolve("skep/data"));
        assertThat(configuration.hosts()).containsExactly(new ListenHost.Unix(directory.resolve("skep/skep.sock")));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{}                                     | OFF",
                "{\"tls\": true}                        | SERVER",
                "{\"tls\": false}                       | OFF",
                "{\"tlsverify\": true}                  | MUTUAL",
                "{\"tlsverify\": false}                 | SERVER",
                "{\"tls\": false, \"tlsverify\": true}  | MUTUAL",
                "{\"tls\": true, \"tlsverify\": false}  | SERVER",
            })
    void tlsFlagsMatchDocker(String json, TlsMode mode) {
        LoadedConfiguration loaded = load(json);
        assertThat(loaded.configuration().tls().mode()).isEqualTo(mode);
        String tls = loaded.values().stream()
                .filter(value -> value.key().equals("tls"))
                .map(LoadedConfiguration.Value::text)
                .findFirst()
                .orElseThrow();
        assertThat(tls).isEqualTo(mode == TlsMode.OFF ? "false" : "true");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "tcp://127.0.0.1:2375   |                       | true",
                "tcp://localhost        |                       | true",
                "tcp://[::1]:2375       |                       | true",
                ":2375                  |                       | true",
                "tcp://0.0.0.0:2375     |                       | false",
                "tcp://[::]:2375        |                       | false",
                "tcp://192.0.2.1        |                       | false",
                "tcp://board.local:2375 |                       | false",
                "tcp://127.evil.test    |                       | false",
                "tcp://0.0.0.0:2376     | --tls                 | false",
                "tcp://0.0.0.0:2376     | --tlsverify=false     | false",
                "tcp://0.0.0.0:2376     | --tlsverify           | true",
                "tcp://0.0.0.0:2375     | --insecure-plain-tcp  | true",
            })
    void rejectsUnauthenticatedNonLoopbackTcp(String host, String flag, boolean allowed) {
        String[] flags = flag == null ? new String[] {"-H", host} : new String[] {"-H", host, flag};
        if (allowed) {
            assertThat(load("{}", flags).configuration().hosts()).hasSize(1);
        } else {
            assertThatThrownBy(() -> load("{}", flags))
                    .isInstanceOf(ConfigurationException.class)
                    .hasMessageStartingWith("flag --host: tcp://")
                    .hasMessageContaining("full control")
                    .hasMessageContaining("tlsverify")
                    .hasMessageEndingWith("--insecure-plain-tcp");
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{\"tlsverfy\": true}            | 1:2: unknown key \"tlsverfy\"; did you mean \"tlsverify\"?",
                "{\"host\": []}                  | 1:2: unknown key \"host\"; did you mean \"hosts\"?",
                "{\"storage-drivers\": \"x\"}    | 1:2: unknown key \"storage-drivers\"; did you mean \"storage-driver\"?",
                "{\"quantum-flux-gate\": 1}     | 1:2: unknown key \"quantum-flux-gate\"; remove it, or see skepd --help",
                "{\"mtu\": 1450.0}               | 1:9: mtu: \"1450.0\": expected an integer, without a decimal point, exponent or unit",
                "{\"min-api-version\": \"v1.44\"} | 1:21: min-api-version: \"v1.44\": expected an API version from 1.24 to 1.55",
                "{\"min-api-version\": \"1.12\"} | 1:21: min-api-version: \"1.12\": expected an API version from 1.24 to 1.55",
                "{\"hosts\": \"fd://\"}          | 1:11: \"hosts\" must be an array of strings, not a string",
                "{\"hosts\": [1]}                | 1:12: each element of \"hosts\" must be a string, not a number",
                "{\"tlsverify\": \"true\"}       | 1:15: \"tlsverify\" must be a boolean, not a string",
                "{\"shutdown-timeout\": \"15\"}  | 1:22: \"shutdown-timeout\" must be an integer, not a string",
                "{\"debug\": true, \"debug\": 1} | 1:17: duplicate key \"debug\", first set in line 1; remove one",
                "{\"debug\": true,}              | 1:16: expected a key in double quotes",
                "{\"debug\" true}                | 1:10: expected ':' after the key",
                "{\"debug\": true} x             | 1:17: unexpected content after JSON",
                "{\"debug\": tru}                | 1:11: expected a value or key, with text in double quotes and no comments",
                "{\"pidfile\": \"a               | 1:14: unterminated string",
                "{\"data-root\": \"C:\\skep\"}   | 1:19: invalid escape sequence; write a backslash as \\\\",
                "[]                              | 1:1: the file must contain a JSON object, not an array",
                "{\"default-address-pools\": [{\"base\": 1}]} | 1:29: each element of \"default-address-pools\" must have \"base\" (a string) and \"size\" (a number), not \"base\" as a number",
            })
    void reportsFileErrorsWithPosition(String json, String message) {
        assertThatThrownBy(() -> load(json)).hasMessage(file() + ":" + message);
    }

    @Test
    void neverShowsJavaExceptionText() {
        List<String> numbers = List.of("1450.0", "1e3", "-1", "99999999999", "9".repeat(30));
        List<String> texts = List.of(
                "x y",
                "1.5",
                "999.1.1.1",
                "10.0.0.0/99",
                "10.0.0.0/x",
                "a=b",
                "http://a b",
                "tcp://[",
                "::zz",
                "%zz",
                "\\u0000",
                "/",
                "/bin/sh",
                "9".repeat(30),
                "udp://a:99999");
        Pattern leaked =
                Pattern.compile("Exception|java\\.|For input string|Illegal|at index|literal|Input length|Nul |null");
        for (ConfigKey key : ConfigKey.values()) {
            Stream<String> quoted = texts.stream().map(text -> '"' + text + '"');
            Stream<String> values = switch (key.type) {
                case BOOLEAN, INTEGER -> numbers.stream();
                case STRING -> quoted;
                case STRINGS -> quoted.map("[%s]"::formatted);
                case OPTIONS ->
                    quoted.flatMap(
                            text -> Stream.of("max-size", "max-file", "compress", "labels-regex", "max-buffer-size")
                                    .map(option -> "{\"%s\": %s}".formatted(option, text)));
                case OPTIONS_BY_DRIVER ->
                    quoted.map("{\"bridge\": {\"com.docker.network.driver.mtu\": %s}}"::formatted);
                case ULIMITS -> numbers.stream().map("{\"nofile\": {\"Soft\": %s}}"::formatted);
                case POOLS ->
                    Stream.concat(
                            numbers.stream().map("[{\"base\": \"10.0.0.0/8\", \"size\": %s}]"::formatted),
                            quoted.map("[{\"base\": %s, \"size\": 24}]"::formatted));
                case BUILDER -> quoted.map("{\"gc\": {\"defaultKeepStorage\": %s}}"::formatted);
                case RUNTIMES -> quoted.map("{\"other\": {\"path\": %s}}"::formatted);
            };
            values.map(value -> "{\"" + key.key + "\": " + value + "}").forEach(json -> {
                try {
                    var _ = load(json);
                } catch (ConfigurationException e) {
                    assertThat(e.getMessage()).as(json).doesNotContainPattern(leaked);
                }
            });
        }
    }

    /** Errors that are only a consequence of another invalid value are not reported. */
    @Test
    void reportsAllInvalidValuesTogether() {
        assertThatThrownBy(() -> load("""
                        {"log-level": "loud",
                         "bip": "10.0.0.0/8", "fixed-cidr": "10.1.0.0/16", "default-gateway": "10.0.0.9",
                         "labels": ["a", "b"],
                         "shutdown-timeout": -2}
                        """))
                .hasMessage(String.join(
                        "\n",
                        file() + ":1:15: log-level: \"loud\": expected trace, debug, info, warn, error or fatal",
                        file() + ":3:13: labels: \"a\": expected KEY=VALUE",
                        file()
                                + ":4:22: shutdown-timeout: \"-2\": expected 0 to 86400 seconds, or -1 for no"
                                + " limit",
                        file() + ":2:9: bip: \"10.0.0.0/8\": expected the bridge's own address, such as 10.0.0.1/8"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{\"shutdown-timeout\": 1.5}  | 1:22: shutdown-timeout: \"1.5\": expected 0 to 86400 seconds, or -1 for no limit",
                "{\"shutdown-timeout\": -2}   | 1:22: shutdown-timeout: \"-2\": expected 0 to 86400 seconds, or -1 for no limit",
                "{\"log-level\": \"loud\"}    | 1:15: log-level: \"loud\": expected trace, debug, info, warn, error or fatal",
                "{\"log-format\": \"xml\"}    | 1:16: log-format: \"xml\": expected text or json",
                "{\"labels\": [\"a\"]}        | 1:13: labels: \"a\": expected KEY=VALUE",
                "{\"labels\": [\"a=1\",\"a=2\"]} | 1:19: labels: \"a=2\": conflicts with \"a=1\"; remove one",
                "{\"hosts\": [\"ssh://a\"]}   | 1:12: hosts: \"ssh://a\": ssh:// is for clients only; use unix://PATH, tcp://HOST:PORT or fd://",
                "{\"hosts\": [\"npipe:////./pipe/docker_engine\"]} | 1:12: hosts: \"npipe:////./pipe/docker_engine\": named pipes are not supported; use unix:// (also available on Windows) or tcp://",
                "{\"hosts\": [\"unix://a\"]}  | 1:12: hosts: \"unix://a\": expected an absolute socket path, such as unix:///run/skep.sock",
                "{\"hosts\": [\"tcp://a:99999\"]} | 1:12: hosts: \"tcp://a:99999\": expected HOST:PORT, with an IPv6 address in brackets and a port up to 65535",
                "{\"hosts\": [\"tcp://::1:2375\"]} | 1:12: hosts: \"tcp://::1:2375\": expected HOST:PORT, with an IPv6 address in brackets and a port up to 65535",
                "{\"metrics-containers\": true} | 1:24: metrics-containers requires metrics-addr; set that too",
                "{\"metrics-addr\": \"localhost\"} | 1:18: metrics-addr: \"localhost\": expected HOST:PORT",
                "{\"node-generic-resources\": [\"a=1\",\"a=b\"]} | 1:35: node-generic-resources: \"a=b\": duplicate resource \"a\"; only named resources may be repeated",
                "{\"default-address-pools\": [{\"base\": \"10.0.0.0\", \"size\": 24}]} | 1:28: default-address-pools: \"base=10.0.0.0,size=24\": invalid base \"10.0.0.0\": expected CIDR notation, such as 10.10.0.0/16",
                "{\"bip\": \"172.30.0.0/16\"} | 1:9: bip: \"172.30.0.0/16\": expected the bridge's own address, such as 172.30.0.1/16",
                "{\"bip\": \"fd00::1/64\"} | 1:9: bip: \"fd00::1/64\": expected an IPv4 subnet",
                "{\"bip\": \"172.30.0.1/16\", \"fixed-cidr\": \"10.0.0.0/24\"} | 1:40: fixed-cidr: \"10.0.0.0/24\": not within the bridge subnet 172.30.0.0/16",
                "{\"default-gateway\": \"10.0.0.1\"} | 1:21: default-gateway: \"10.0.0.1\": not within the bridge subnet set by bip or fixed-cidr",
                "{\"bridge\": \"br0\", \"bip\": \"10.0.0.1/24\"} | 1:26: bip: \"10.0.0.1/24\": conflicts with \"bridge\": an existing bridge keeps its own address; remove one",
                "{\"log-opts\": {\"max-sice\": \"1m\"}} | 1:27: log-opts: \"max-sice=1m\": unknown log opt 'max-sice' for json-file log driver",
                "{\"default-ulimits\": {\"nofile\": {\"Soft\": 2, \"Hard\": 1}}} | 1:32: default-ulimits: \"nofile=2:1\": the soft limit exceeds the hard limit",
                "{\"default-shm-size\": \"big\"} | 1:22: default-shm-size: \"big\": invalid size \"big\": expected a number with an optional unit k, m or g",
                "{\"default-ipc-mode\": \"host\"} | 1:22: default-ipc-mode: \"host\": expected private or shareable",
                "{\"dns\": [\"here\"]} | 1:10: dns: \"here\": expected an IPv4 or IPv6 address, such as 192.168.1.1",
                "{\"audit-syslog\": \"/dev/log\"} | 1:18: audit-syslog: \"/dev/log\": expected an address such as unixgram:///dev/log, udp://HOST:PORT or tcp://HOST:PORT",
                "{\"lan-interface\": \"10.0.0.5\"} | 1:19: lan-interface: \"10.0.0.5\": expected the name of an interface, such as eth0",
                "{\"lan-domain\": \"local\"} | 1:16: lan-domain: \"local\": the domain local is reserved for mDNS; use home or home.arpa",
                "{\"lan-domain\": \"my home\"} | 1:16: lan-domain: \"my home\": expected a domain name, such as home or home.arpa",
                "{\"mtu\": 7} | 1:9: mtu: \"7\": expected 68 to 65535, or 0 for the default",
                "{\"max-concurrent-uploads\": -1} | 1:28: max-concurrent-uploads: \"-1\": expected a positive integer, or 0 for the default",
                "{\"insecure-registries\": [\"ftp://a\"]} | 1:26: insecure-registries: \"ftp://a\": expected HOST, HOST:PORT or CIDR",
                "{\"iptables\": false} | 1:14: iptables: \"false\": cannot be disabled: Skep keeps the rules that containers need in its own nftables table; remove it",
                "{\"default-address-pools\": [{\"base\": \"10.0.0.0/16\", \"size\": 8}]} | 1:28: default-address-pools: \"base=10.0.0.0/16,size=8\": invalid size: expected a prefix length from 16 to 32",
            })
    void reportsInvalidValuesWithPosition(String json, String message) {
        assertThatThrownBy(() -> load(json)).hasMessage(file() + ":" + message);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "--tlsverfy        | unknown flag --tlsverfy; did you mean --tlsverify?",
                "--hosts=fd://     | unknown flag --hosts; did you mean --host?",
                "start             | unexpected argument \"start\": skepd accepts only flags",
                "--data-root       | flag --data-root requires a value: DIR",
                "--selinux-enabled | Skep does not support the flag --selinux-enabled: Skep does not set SELinux labels",
                "-szfs             | Skep does not support the flag -s: Skep always uses overlayfs; remove it",
            })
    void commandLineErrorsAreUsageErrors(String argument, String message) {
        assertThatThrownBy(() -> DaemonArguments.parse(List.of(argument)))
                .hasMessage(message)
                .isInstanceOfSatisfying(
                        ConfigurationException.class,
                        mistake -> assertThat(mistake.isUsage()).isTrue());
    }

    @ParameterizedTest
    @ValueSource(strings = {"--debug=maybe", "--tlsverify=1"})
    void badValuesOfFlagsNameTheFlag(String argument) {
        String flag = argument.substring(0, argument.indexOf('='));
        String value = argument.substring(argument.indexOf('=') + 1);
        assertThatThrownBy(() -> load("{}", argument))
                .hasMessage("flag " + flag + ": \"" + value + "\": expected true or false");
    }

    @Test
    void everyKeyOfDockersDocumentedExampleIsKnown() {
        for (String key : DockerdKeys.DOCUMENTED_KEYS) {
            assertThat(ConfigurationFile.isKnown(key) ^ DockerdOnlyOption.byKey(key) != null)
                    .as(key)
                    .isTrue();
        }
    }

    @Test
    void everyFlagOfDockerdIsKnown() {
        for (String flag : DockerdKeys.FLAGS) {
            assertThat(DaemonArguments.usage().contains(flag) ^ DockerdOnlyOption.byFlag(flag) != null)
                    .as(flag)
                    .isTrue();
        }
    }

    @Test
    void dockerdOnlyKeyIsIgnoredOrRejectedWithHint() {
        for (DockerdOnlyOption foreign : DockerdOnlyOption.ALL) {
            if (foreign.key() != null) {
                for (String unset : List.of("null", "\"\"", "[]", "{}", "false", "0")) {
                    if (unset.equals("0") && foreign.key().equals(DockerdOnlyOption.STOP_TIMEOUT)) {
                        assertThatThrownBy(() -> load("{\"default-stop-timeout\": 0}"))
                                .hasMessageContaining("--stop-timeout");
                        continue;
                    }
                    assertThat(load("{\"" + foreign.key() + "\": " + unset + "}")
                                    .configuration())
                            .isEqualTo(load("{}").configuration());
                }
                String json = "{\"" + foreign.key() + "\": {\"a\": [1]}}";
                if (foreign.isAlwaysIgnored()) {
                    assertThat(load(json).ignored())
                            .containsExactly(file() + ":1:2: " + foreign.key() + " has no effect: " + foreign.hint());
                } else {
                    assertThatThrownBy(() -> load(json))
                            .hasMessage(file() + ":1:2: Skep does not support \"" + foreign.key() + "\": "
                                    + foreign.hint());
                }
            }
        }
    }

    /** Typical daemon.json files from Docker hosts. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                " \n",
                "null",
                "{\"data-root\": null, \"labels\": null, \"tls\": null, \"live-restore\": true}",
                "{\"storage-driver\": \"overlay2\", \"storage-opts\": [\"overlay2.override_kernel_check=true\"]}",
                "{\"exec-opts\": [\"native.cgroupdriver=systemd\"], \"experimental\": true, \"iptables\": true}",
                "{\"builder\": {\"gc\": {\"defaultKeepStorage\": \"10GB\", \"enabled\": true}}, \"experimental\": false,"
                        + " \"features\": {\"buildkit\": true}}",
                "{\"userland-proxy\": true, \"max-concurrent-downloads\": 0}",
            })
    void acceptsValuesWithoutEffect(String json) {
        assertThat(load(json).configuration()).isEqualTo(load("{}").configuration());
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void honoursByteOrderMark(String charset) throws IOException {
        Files.write(file(), "\uFEFF{\"labels\": [\"ort=Köln\"]}\r\n".getBytes(Charset.forName(charset)));
        assertThat(LoadedConfiguration.load(DaemonArguments.parse(List.of("--config-file=" + file())), LINUX)
                        .configuration()
                        .labels())
                .isEqualTo(Map.of("ort", "Köln"));
    }

    @Test
    void reportsAllInvalidKeysTogether() {
        assertThatThrownBy(() -> load("{\"userns-remap\": \"default\",\n\"debug\": 1,\n\"tsl\": true, \"ipv6\": true}"))
                .hasMessage(file()
                        + ":1:2: Skep does not support \"userns-remap\": containers run in the host's user"
                        + " namespace\n" + file() + ":2:10: \"debug\" must be a boolean, not a number\n" + file()
                        + ":3:1: unknown key \"tsl\"; did you mean \"tls\"?");
    }

    @Test
    void acceptsIgnoredFlagsWithValues() {
        LoadedConfiguration loaded =
                load("{}", "--live-restore", "-s", "overlay2", "--exec-opt=native.cgroupdriver=systemd", "-D");
        assertThat(loaded.configuration().log().level()).isEqualTo(LogLevel.DEBUG);
        assertThat(loaded.explanation())
                .contains("flag --live-restore: --live-restore has no effect: containers always keep running");
        assertThat(loaded.ignored()).hasSize(3);
    }

    @Test
    void readsSeccompProfileFromFile() throws IOException {
        Path profile = Files.writeString(directory.resolve("profile.json"), "{\"defaultAction\": \"SCMP_ACT_ALLOW\"}");
        assertThat(load("{}", "--seccomp-profile=" + profile)
                        .configuration()
                        .engine()
                        .containers()
                        .getSecurityOptList())
                .containsExactly("seccomp={\"defaultAction\": \"SCMP_ACT_ALLOW\"}");
        assertThatThrownBy(() -> load("{}", "--seccomp-profile=/no/such"))
                .hasMessage(
                        "flag --seccomp-profile: \"/no/such\": file not found; expected a profile file, builtin or unconfined");
        assertThatThrownBy(() -> load("{\"log-driver\": \"splunk\", \"log-opts\": {\"splunk-url\": \"x\"}}"))
                .hasMessageStartingWith(file() + ":1:16: log-driver: \"splunk\": logger: no log driver named 'splunk'");
    }

    @Test
    void acceptsSingleHostGatewayIp() {
        assertThat(load("{\"host-gateway-ip\": \"10.0.0.7\", \"https-proxy\": \"\"}")
                        .configuration()
                        .engine()
                        .networks()
                        .hostGateways())
                .containsExactly("10.0.0.7");
    }

    @Test
    void insecureRegistriesMayHaveAScheme() {
        assertThat(load("{\"insecure-registries\": [\"http://reg:5000\", \"https://10.0.0.9/\", \"10.1.0.0/16\"]}")
                        .configuration()
                        .engine()
                        .registries()
                        .insecure())
                .containsExactly("reg:5000", "10.0.0.9", "10.1.0.0/16");
    }

    @Test
    void noKeyIsBothSupportedAndDockerdOnly() {
        assertThat(EnumSet.allOf(ConfigKey.class)).noneMatch(key -> DockerdOnlyOption.byKey(key.key) != null);
        assertThat(EnumSet.allOf(ConfigKey.class))
                .flatMap(key -> List.of(key.flags()))
                .noneMatch(flag -> DockerdOnlyOption.byFlag(flag) != null);
    }

    @Test
    void theExplanationIsATable() {
        String explanation =
                load("{\"hosts\": [\"fd://\"]}", "-H", "unix:///x", "-D").explanation();
        assertThat(explanation.lines())
                .contains(
                        "hosts                         fd://                   " + file() + ":1:12",
                        "hosts                         unix:///x               flag --host",
                        "debug                         true                    flag --debug",
                        "metrics-addr                  -                       default");
    }

    @Test
    void flagsAreReadAsDockerdReadsThem() {
        DaemonArguments arguments = DaemonArguments.parse(List.of(
                "-DHunix:///a", "-H=unix:///b", "-H", "-c", "--tls=false", "--pidfile=", "-l", "info", "--validate"));
        assertThat(arguments.validate()).isTrue();
        assertThat(arguments.flags().entrySet().stream()
                        .map(entry -> entry.getKey().key + " "
                                + entry.getValue().stream()
                                        .map(RawSetting::text)
                                        .toList()))
                .containsExactly(
                        "hosts [unix:///a, unix:///b, -c]",
                        "tls [false]",
                        "pidfile []",
                        "debug [true]",
                        "log-level [info]");
        assertThat(DaemonArguments.parse(List.of("--help", "--unknown")).help()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({
        "--host, flag --host requires a value: ADDRESS",
        "-DH, flag --host requires a value: ADDRESS",
        "-Dx, unknown flag -x; see skepd --help",
        "--validate=no, flag --validate does not take a value",
        "--, 'unexpected argument \"--\": skepd accepts only flags'",
        "serve, 'unexpected argument \"serve\": skepd accepts only flags'",
    })
    void reportsInvalidFlags(String word, String message) {
        assertThatThrownBy(() -> DaemonArguments.parse(List.of(word))).hasMessage(message);
    }

    @Test
    void theHelpNamesEveryFlag() {
        assertThat(DaemonArguments.usage())
                .contains(Arrays.stream(ConfigKey.values()).map(key -> key.flag).toList())
                .contains("--config-file", "--validate", "--version");
    }

    @Test
    void helpShowsDefaults() {
        assertThat(DaemonArguments.usage().replaceAll("\\s+", " "))
                .contains("--data-root DIR root directory of persistent state (default: /var/lib/skep)")
                .contains("--ipv6 enable IPv6 on the default bridge --label");
    }

    private static GenericResource named(String kind, String value) {
        return GenericResource.newBuilder()
                .setNamedResourceSpec(
                        NamedGenericResource.newBuilder().setKind(kind).setValue(value))
                .build();
    }

    private HostEnvironment windows() {
        return new HostEnvironment(Map.of("ProgramData", directory.toString()), true, directory, false);
    }

    private static String sources(LoadedConfiguration loaded, String key) {
        return loaded.values().stream()
                .filter(value -> value.key().equals(key))
                .map(value ->
                        value.sources().stream().map(SettingSource::toString).collect(Collectors.joining(", ")))
                .collect(Collectors.joining("; "));
    }

    private Path file() {
        return directory.resolve("daemon.json");
    }

    private LoadedConfiguration load(String json, String... flags) {
        return load(json, LINUX, flags);
    }

    private LoadedConfiguration load(String json, HostEnvironment hostEnvironment, String... flags) {
        try {
            Files.writeString(file(), json);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        List<String> arguments = new java.util.ArrayList<>(List.of(flags));
        arguments.add("--config-file=" + file());
        return LoadedConfiguration.load(DaemonArguments.parse(arguments), hostEnvironment);
    }
}
