package io.skep.config;

import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;

/**
 * A configuration key and its flags. This table is the single source for the file parser, the command line, {@code skep
 * daemon config} and the documentation test.
 */
enum ConfigKey {
    HOSTS(
            "hosts",
            "-H",
            "--host",
            Type.STRINGS,
            "ADDRESS",
            "API listen address: unix://PATH, tcp://HOST:PORT, or fd://, fd://NAME, fd://NUMBER for systemd sockets"),
    GROUP("group", "-G", "--group", Type.STRING, "GROUP", "group that owns the Unix sockets"),
    TLS("tls", "", "--tls", Type.BOOLEAN, "", "use TLS on tcp://; implied by tlsverify"),
    TLSVERIFY(
            "tlsverify",
            "",
            "--tlsverify",
            Type.BOOLEAN,
            "",
            "use TLS on tcp:// and require client certificates signed by tlscacert"),
    TLSCACERT("tlscacert", "", "--tlscacert", Type.STRING, "FILE", "CA certificates for verifying clients (PEM)"),
    TLSCERT("tlscert", "", "--tlscert", Type.STRING, "FILE", "server certificate and its chain (PEM)"),
    TLSKEY("tlskey", "", "--tlskey", Type.STRING, "FILE", "server private key (PEM)"),
    TLS_PROVIDER(
            "tls-provider",
            "",
            "--tls-provider",
            Type.STRING,
            "NAME",
            "TLS library of the API: boringssl (faster; only RSA, P-256 and P-384 keys), jdk (all keys) or auto"),
    INSECURE_PLAIN_TCP(
            "insecure-plain-tcp",
            "",
            "--insecure-plain-tcp",
            Type.BOOLEAN,
            "",
            "allow non-loopback tcp:// without client certificates; anyone who can reach it controls the cluster"),
    MIN_API_VERSION(
            "min-api-version",
            "",
            "--min-api-version",
            Type.STRING,
            "VERSION",
            "minimum Engine API version that clients may use"),
    DATA_ROOT("data-root", "", "--data-root", Type.STRING, "DIR", "root directory of persistent state"),
    EXEC_ROOT(
            "exec-root",
            "",
            "--exec-root",
            Type.STRING,
            "DIR",
            "root directory of runtime state, which need not survive a reboot"),
    SHARED_VOLUME_ROOT(
            "shared-volume-root",
            "",
            "--shared-volume-root",
            Type.STRING,
            "DIR",
            "directory on a cluster file system for the volumes labelled io.skep.volume=shared"),
    CDI_SPEC_DIRS(
            "cdi-spec-dirs",
            "",
            "--cdi-spec-dir",
            Type.STRINGS,
            "DIR",
            "directory of CDI device specs; a later one takes precedence"),
    PIDFILE("pidfile", "-p", "--pidfile", Type.STRING, "FILE", "path of the PID file"),
    LABELS("labels", "", "--label", Type.STRINGS, "KEY=VALUE", "engine label, usable in placement constraints"),
    NODE_GENERIC_RESOURCES(
            "node-generic-resources",
            "",
            "--node-generic-resource",
            Type.STRINGS,
            "KIND=VALUE",
            "generic resource that services can reserve: KIND=NUMBER, or KIND=NAME once per unit"),
    DEFAULT_ADDRESS_POOLS(
            "default-address-pools",
            "",
            "--default-address-pool",
            Type.POOLS,
            "base=CIDR,size=BITS",
            "address pool for node-local networks, split into subnets with prefix length BITS"),
    BRIDGE(
            "bridge",
            "-b",
            "--bridge",
            Type.STRING,
            "NAME",
            "existing bridge to use as the default bridge, or none to disable it (default: created by Skep)"),
    BIP("bip", "", "--bip", Type.STRING, "CIDR", "IPv4 address and prefix length of the default bridge"),
    BIP6("bip6", "", "--bip6", Type.STRING, "CIDR", "IPv6 address and prefix length of the default bridge"),
    FIXED_CIDR(
            "fixed-cidr", "", "--fixed-cidr", Type.STRING, "CIDR", "IPv4 range for containers on the default bridge"),
    FIXED_CIDR_V6(
            "fixed-cidr-v6",
            "",
            "--fixed-cidr-v6",
            Type.STRING,
            "CIDR",
            "IPv6 range for containers on the default bridge"),
    DEFAULT_GATEWAY(
            "default-gateway",
            "",
            "--default-gateway",
            Type.STRING,
            "ADDRESS",
            "IPv4 gateway for containers on the default bridge (default: the bridge address)"),
    DEFAULT_GATEWAY_V6(
            "default-gateway-v6",
            "",
            "--default-gateway-v6",
            Type.STRING,
            "ADDRESS",
            "IPv6 gateway for containers on the default bridge (default: the bridge address)"),
    IPV6("ipv6", "", "--ipv6", Type.BOOLEAN, "", "enable IPv6 on the default bridge"),
    MTU("mtu", "", "--mtu", Type.INTEGER, "BYTES", "MTU of the default bridge; 0 means 1500"),
    ICC("icc", "", "--icc", Type.BOOLEAN, "", "enable inter-container communication on the default bridge"),
    IP("ip", "", "--ip", Type.STRING, "ADDRESS", "default host address for ports published from the default bridge"),
    IP_MASQ("ip-masq", "", "--ip-masq", Type.BOOLEAN, "", "enable IP masquerading (NAT) for the default bridge"),
    IP_FORWARD(
            "ip-forward",
            "",
            "--ip-forward",
            Type.BOOLEAN,
            "",
            "enable IP forwarding on the host when a bridge needs it"),
    IP_FORWARD_NO_DROP(
            "ip-forward-no-drop",
            "",
            "--ip-forward-no-drop",
            Type.BOOLEAN,
            "",
            "do not set the policy of the iptables chain FORWARD to DROP when enabling IP forwarding"),
    IPTABLES(
            "iptables",
            "",
            "--iptables",
            Type.BOOLEAN,
            "",
            "enable IPv4 firewall and NAT rules; always on, using nftables"),
    IP6TABLES(
            "ip6tables",
            "",
            "--ip6tables",
            Type.BOOLEAN,
            "",
            "enable IPv6 firewall and NAT rules; always on, using nftables"),
    USERLAND_PROXY(
            "userland-proxy",
            "",
            "--userland-proxy",
            Type.BOOLEAN,
            "",
            "relay the IPv6 clients of a container that has only IPv4; no proxy process is started"),
    HOST_GATEWAY_IPS(
            "host-gateway-ips",
            "",
            "--host-gateway-ip",
            Type.STRINGS,
            "ADDRESS",
            "address for host-gateway in --add-host, one per IP version (default: the container's gateway)"),
    DEFAULT_NETWORK_OPTS(
            "default-network-opts",
            "",
            "--default-network-opt",
            Type.OPTIONS_BY_DRIVER,
            "DRIVER=OPTION=VALUE",
            "default driver option for docker network create"),
    DNS("dns", "", "--dns", Type.STRINGS, "ADDRESS", "default DNS server for containers (default: the host's servers)"),
    DNS_OPTS("dns-opts", "", "--dns-opt", Type.STRINGS, "OPTION", "default DNS resolver option for containers"),
    DNS_SEARCH("dns-search", "", "--dns-search", Type.STRINGS, "DOMAIN", "default DNS search domain for containers"),
    LAN_DOMAIN(
            "lan-domain",
            "",
            "--lan-domain",
            Type.STRING,
            "DOMAIN",
            "serve DNS to the LAN on port 53, with node and service names in this domain"),
    LAN_CLIENTS(
            "lan-clients",
            "",
            "--lan-client",
            Type.STRINGS,
            "ADDRESS|CIDR",
            "client that may query the LAN DNS server, in addition to private networks"),
    LAN_INTERFACE(
            "lan-interface",
            "",
            "--lan-interface",
            Type.STRING,
            "INTERFACE",
            "interface on which LAN DNS listens, and whose addresses it returns (default: the advertised one)"),
    SWARM_DEFAULT_ADVERTISE_ADDR(
            "swarm-default-advertise-addr",
            "",
            "--swarm-default-advertise-addr",
            Type.STRING,
            "ADDRESS|INTERFACE",
            "default advertise address for docker swarm init and join"),
    SWARM_ADVERTISE_ADDR(
            "swarm-advertise-addr",
            "",
            "--swarm-advertise-addr",
            Type.STRING,
            "ADDRESS|INTERFACE",
            "advertise address that replaces the stored one at startup"),
    SWARM_MANAGERS(
            "swarm-managers",
            "",
            "--swarm-manager",
            Type.STRINGS,
            "HOST:PORT",
            "additional address at which to look for managers"),
    STATE_BACKUP_INTERVAL(
            "state-backup-interval",
            "",
            "--state-backup-interval",
            Type.INTEGER,
            "SECONDS",
            "shortest time between a manager's local backups of the cluster state; 0 disables them"),
    REGISTRY_FOR_DOCKER(
            "registry-for-docker",
            "",
            "--registry-for-docker",
            Type.STRING,
            "DIR",
            "data-root of a Docker Engine worker on this host; serves the cluster's registry to it on localhost"),
    DEBUG("debug", "-D", "--debug", Type.BOOLEAN, "", "enable debug logging; same as log-level debug"),
    LOG_LEVEL(
            "log-level",
            "-l",
            "--log-level",
            Type.STRING,
            "LEVEL",
            "log level: trace, debug, info, warn, error or fatal"),
    LOG_FORMAT("log-format", "", "--log-format", Type.STRING, "FORMAT", "log format: text or json"),
    AUDIT_SYSLOG(
            "audit-syslog",
            "",
            "--audit-syslog",
            Type.STRING,
            "ADDRESS",
            "also send the audit log to syslog: unixgram:///dev/log, udp://HOST:PORT or tcp://HOST:PORT"),
    RAW_LOGS("raw-logs", "", "--raw-logs", Type.BOOLEAN, "", "log full timestamps without colors; always on"),
    METRICS_ADDR(
            "metrics-addr",
            "",
            "--metrics-addr",
            Type.STRING,
            "HOST:PORT",
            "address on which to serve Prometheus metrics at /metrics"),
    METRICS_CONTAINERS(
            "metrics-containers",
            "",
            "--metrics-containers",
            Type.BOOLEAN,
            "",
            "also serve per-container metrics, and the names of services and nodes"),
    SHUTDOWN_TIMEOUT(
            "shutdown-timeout",
            "",
            "--shutdown-timeout",
            Type.INTEGER,
            "SECONDS",
            "time limit for a graceful shutdown; -1 for no limit"),
    ENGINE(
            "engine",
            "",
            "--engine",
            Type.STRING,
            "KIND",
            "container engine: containerd, or none for a node that runs no containers"),
    CONTAINERD(
            "containerd",
            "",
            "--containerd",
            Type.STRING,
            "ADDRESS",
            "socket of an existing containerd (default: skepd starts its own)"),
    RUNTIMES(
            "runtimes",
            "",
            "--add-runtime",
            Type.RUNTIMES,
            "NAME=FILE",
            "additional OCI runtime, besides runc and crun"),
    DEFAULT_RUNTIME(
            "default-runtime",
            "",
            "--default-runtime",
            Type.STRING,
            "NAME",
            "default OCI runtime for containers (default: crun if it is installed and works on this host, else runc)"),
    CGROUP_PARENT(
            "cgroup-parent",
            "",
            "--cgroup-parent",
            Type.STRING,
            "CGROUP",
            "default parent cgroup for containers (default: /skep)"),
    LOG_DRIVER("log-driver", "", "--log-driver", Type.STRING, "DRIVER", "default log driver for containers"),
    LOG_OPTS(
            "log-opts",
            "",
            "--log-opt",
            Type.OPTIONS,
            "OPTION=VALUE",
            "default option for the default log driver; a container's own options take precedence"),
    DEFAULT_ULIMITS(
            "default-ulimits", "", "--default-ulimit", Type.ULIMITS, "NAME=SOFT:HARD", "default ulimit for containers"),
    DEFAULT_SHM_SIZE(
            "default-shm-size",
            "",
            "--default-shm-size",
            Type.STRING,
            "SIZE",
            "default size of /dev/shm in containers"),
    DEFAULT_IPC_MODE(
            "default-ipc-mode",
            "",
            "--default-ipc-mode",
            Type.STRING,
            "MODE",
            "default IPC mode for containers: private or shareable"),
    DEFAULT_CGROUPNS_MODE(
            "default-cgroupns-mode",
            "",
            "--default-cgroupns-mode",
            Type.STRING,
            "MODE",
            "default cgroup namespace mode for containers: private or host (default: depends on the cgroup version)"),
    INIT("init", "", "--init", Type.BOOLEAN, "", "run an init in containers that forwards signals and reaps processes"),
    NO_NEW_PRIVILEGES(
            "no-new-privileges",
            "",
            "--no-new-privileges",
            Type.BOOLEAN,
            "",
            "set no-new-privileges on containers by default"),
    SECCOMP_PROFILE(
            "seccomp-profile",
            "",
            "--seccomp-profile",
            Type.STRING,
            "FILE",
            "default seccomp profile: a file in Docker's format, builtin or unconfined"),
    BUILDER(
            "builder",
            "",
            "--build-cache",
            Type.BUILDER,
            "SIZE",
            "size limit of the build cache; the oldest entries are removed after each build"),
    DISK_GC(
            "disk-gc",
            "",
            "--disk-gc",
            Type.BOOLEAN,
            "",
            "remove unused images and build cache above 85 percent disk use; by default only on new installations"),
    HTTP_PROXY(
            "http-proxy",
            "",
            "--http-proxy",
            Type.STRING,
            "URL",
            "proxy for HTTP requests to registries; overrides HTTP_PROXY"),
    HTTPS_PROXY(
            "https-proxy",
            "",
            "--https-proxy",
            Type.STRING,
            "URL",
            "proxy for HTTPS requests to registries; overrides HTTPS_PROXY"),
    NO_PROXY(
            "no-proxy",
            "",
            "--no-proxy",
            Type.STRING,
            "HOSTS",
            "comma-separated registries to reach without a proxy; overrides NO_PROXY"),
    REGISTRY_MIRRORS(
            "registry-mirrors",
            "",
            "--registry-mirror",
            Type.STRINGS,
            "URL",
            "preferred mirror for images whose name has no registry host"),
    INSECURE_REGISTRIES(
            "insecure-registries",
            "",
            "--insecure-registry",
            Type.STRINGS,
            "HOST:PORT|CIDR",
            "registry that may use plain HTTP or an untrusted certificate; always allowed on loopback"),
    MAX_CONCURRENT_DOWNLOADS(
            "max-concurrent-downloads",
            "",
            "--max-concurrent-downloads",
            Type.INTEGER,
            "NUMBER",
            "maximum number of concurrent layer downloads per pull"),
    MAX_CONCURRENT_UPLOADS(
            "max-concurrent-uploads",
            "",
            "--max-concurrent-uploads",
            Type.INTEGER,
            "NUMBER",
            "maximum number of concurrent layer uploads per push"),
    MAX_DOWNLOAD_ATTEMPTS(
            "max-download-attempts",
            "",
            "--max-download-attempts",
            Type.INTEGER,
            "NUMBER",
            "maximum number of download attempts per layer");

    /** The JSON type of a value in the file. */
    enum Type {
        STRING("a string"),
        BOOLEAN("a boolean"),
        INTEGER("an integer"),
        STRINGS("an array of strings"),
        OPTIONS("an object of OPTION: VALUE, both strings"),
        OPTIONS_BY_DRIVER("an object of DRIVER: {OPTION: VALUE}, all strings"),
        ULIMITS("an object of NAME: {\"Soft\": NUMBER, \"Hard\": NUMBER}"),
        POOLS("an array of {\"base\": CIDR, \"size\": BITS}"),
        BUILDER("an object {\"gc\": {\"enabled\": BOOLEAN, \"defaultKeepStorage\": SIZE}}"),
        RUNTIMES("an object of NAME: {\"path\": FILE, \"runtimeArgs\": [ARGUMENT]}");

        final String description;

        Type(String description) {
            this.description = description;
        }
    }

    /** The keys that a reload applies; the others need a restart. */
    static final Set<ConfigKey> RELOADABLE =
            Collections.unmodifiableSet(EnumSet.of(LABELS, DEBUG, LOG_LEVEL, LOG_FORMAT, SHUTDOWN_TIMEOUT));

    final String key;
    /** The flag's short form, or empty. */
    final String shortFlag;

    final String flag;
    final Type type;
    /** The name of the value in the help text; empty for a boolean. */
    final String placeholder;

    final String description;

    ConfigKey(String key, String shortFlag, String flag, Type type, String placeholder, String description) {
        this.key = key;
        this.shortFlag = shortFlag;
        this.flag = flag;
        this.type = type;
        this.placeholder = placeholder;
        this.description = description;
    }

    /** Whether values from several sources are merged instead of overriding each other. */
    boolean isList() {
        return type != Type.BUILDER && type != Type.STRING && type != Type.BOOLEAN && type != Type.INTEGER;
    }

    String[] flags() {
        return shortFlag.isEmpty() ? new String[] {flag} : new String[] {shortFlag, flag};
    }
}
