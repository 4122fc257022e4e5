package io.skep.daemon.config;

import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;

/**
 * A key of the configuration file together with its flags: the one table from which the file, the command line, the
 * explanation and the check of the documentation are made.
 */
enum Key {
    HOSTS(
            "hosts",
            "-H",
            "--host",
            Type.STRINGS,
            "ADDRESS",
            "where to serve the API: unix://PATH, tcp://HOST:PORT, fd:// (systemd's sockets), fd://NAME, fd://NUMBER"),
    GROUP("group", "-G", "--group", Type.STRING, "GROUP", "group that may use the unix sockets"),
    TLS("tls", "", "--tls", Type.BOOLEAN, "", "serve tcp:// with TLS; implied by tlsverify"),
    TLSVERIFY(
            "tlsverify",
            "",
            "--tlsverify",
            Type.BOOLEAN,
            "",
            "serve tcp:// with TLS and only to clients with a certificate of tlscacert"),
    TLSCACERT("tlscacert", "", "--tlscacert", Type.STRING, "FILE", "CA certificates that vouch for clients (PEM)"),
    TLSCERT("tlscert", "", "--tlscert", Type.STRING, "FILE", "the server's certificate and its chain (PEM)"),
    TLSKEY("tlskey", "", "--tlskey", Type.STRING, "FILE", "the server's private key (PEM)"),
    INSECURE_PLAIN_TCP(
            "insecure-plain-tcp",
            "",
            "--insecure-plain-tcp",
            Type.BOOLEAN,
            "",
            "allow tcp:// beyond this machine without client certificates: whoever reaches it controls the cluster"),
    MIN_API_VERSION(
            "min-api-version",
            "",
            "--min-api-version",
            Type.STRING,
            "VERSION",
            "oldest Engine API version that clients may use"),
    DATA_ROOT("data-root", "", "--data-root", Type.STRING, "FOLDER", "where the state lives"),
    EXEC_ROOT("exec-root", "", "--exec-root", Type.STRING, "FOLDER", "where files live that a reboot may remove"),
    PIDFILE("pidfile", "-p", "--pidfile", Type.STRING, "FILE", "where to write the process id"),
    LABELS("labels", "", "--label", Type.STRINGS, "KEY=VALUE", "labels of this engine, usable in constraints"),
    NODE_GENERIC_RESOURCES(
            "node-generic-resources",
            "",
            "--node-generic-resource",
            Type.STRINGS,
            "KIND=VALUE",
            "resources that services can reserve: KIND=NUMBER, or KIND=NAME once for each"),
    DEFAULT_ADDRESS_POOLS(
            "default-address-pools",
            "",
            "--default-address-pool",
            Type.POOLS,
            "base=CIDR,size=BITS",
            "subnets for the networks of this node's engine, each of SIZE bits"),
    BRIDGE(
            "bridge",
            "-b",
            "--bridge",
            Type.STRING,
            "NAME",
            "bridge of containers that ask for no network: one that is there already, or none; Skep makes its own when it is not set"),
    BIP("bip", "", "--bip", Type.STRING, "CIDR", "IPv4 address of the default bridge with the length of its subnet"),
    BIP6("bip6", "", "--bip6", Type.STRING, "CIDR", "IPv6 address of the default bridge with the length of its subnet"),
    FIXED_CIDR(
            "fixed-cidr",
            "",
            "--fixed-cidr",
            Type.STRING,
            "CIDR",
            "part of the default bridge's subnet that containers get IPv4 addresses from"),
    FIXED_CIDR_V6(
            "fixed-cidr-v6",
            "",
            "--fixed-cidr-v6",
            Type.STRING,
            "CIDR",
            "part of the default bridge's subnet that containers get IPv6 addresses from"),
    DEFAULT_GATEWAY(
            "default-gateway",
            "",
            "--default-gateway",
            Type.STRING,
            "ADDRESS",
            "what containers at the default bridge send by over IPv4, instead of the bridge"),
    DEFAULT_GATEWAY_V6(
            "default-gateway-v6",
            "",
            "--default-gateway-v6",
            Type.STRING,
            "ADDRESS",
            "what containers at the default bridge send by over IPv6, instead of the bridge"),
    IPV6("ipv6", "", "--ipv6", Type.BOOLEAN, "", "give the default bridge IPv6 addresses, too"),
    MTU("mtu", "", "--mtu", Type.INTEGER, "BYTES", "largest packet at the default bridge; 0 for the usual 1500"),
    ICC("icc", "", "--icc", Type.BOOLEAN, "", "let containers at the default bridge reach each other"),
    IP(
            "ip",
            "",
            "--ip",
            Type.STRING,
            "ADDRESS",
            "address of this host for ports that containers at the default bridge publish without one"),
    IP_MASQ(
            "ip-masq",
            "",
            "--ip-masq",
            Type.BOOLEAN,
            "",
            "give what leaves the default bridge the address of this host"),
    IP_FORWARD(
            "ip-forward",
            "",
            "--ip-forward",
            Type.BOOLEAN,
            "",
            "let this host pass packets on between its networks when a bridge needs it"),
    IPTABLES(
            "iptables",
            "",
            "--iptables",
            Type.BOOLEAN,
            "",
            "filter and translate packets of IPv4, which Skep always does, with nftables"),
    IP6TABLES(
            "ip6tables",
            "",
            "--ip6tables",
            Type.BOOLEAN,
            "",
            "filter and translate packets of IPv6, which Skep always does, with nftables"),
    USERLAND_PROXY(
            "userland-proxy",
            "",
            "--userland-proxy",
            Type.BOOLEAN,
            "",
            "accepted for Docker's sake: published ports need no process of their own, whatever it says"),
    HOST_GATEWAY_IPS(
            "host-gateway-ips",
            "",
            "--host-gateway-ip",
            Type.STRINGS,
            "ADDRESS",
            "what host-gateway stands for in --add-host, one for each family; the container's gateway when it is not set"),
    DEFAULT_NETWORK_OPTS(
            "default-network-opts",
            "",
            "--default-network-opt",
            Type.OPTIONS_BY_DRIVER,
            "DRIVER=OPTION=VALUE",
            "options of networks that docker network create makes without them"),
    DNS(
            "dns",
            "",
            "--dns",
            Type.STRINGS,
            "ADDRESS",
            "name servers of containers that name none; those of this host when it is not set"),
    DNS_OPTS(
            "dns-opts",
            "",
            "--dns-opt",
            Type.STRINGS,
            "OPTION",
            "options for resolving names in containers that name none"),
    DNS_SEARCH(
            "dns-search",
            "",
            "--dns-search",
            Type.STRINGS,
            "DOMAIN",
            "domains that containers look for names in, if they name none"),
    LAN_DOMAIN(
            "lan-domain",
            "",
            "--lan-domain",
            Type.STRING,
            "DOMAIN",
            "answer the machines around the swarm, on port 53, for names of nodes and services below this domain"),
    LAN_CLIENTS(
            "lan-clients",
            "",
            "--lan-client",
            Type.STRINGS,
            "ADDRESS|CIDR",
            "who else is answered for names, besides the machines of private networks"),
    SWARM_DEFAULT_ADVERTISE_ADDR(
            "swarm-default-advertise-addr",
            "",
            "--swarm-default-advertise-addr",
            Type.STRING,
            "ADDRESS|INTERFACE",
            "address to advertise to the swarm when swarm init or join names none"),
    SWARM_ADVERTISE_ADDR(
            "swarm-advertise-addr",
            "",
            "--swarm-advertise-addr",
            Type.STRING,
            "ADDRESS|INTERFACE",
            "address to advertise to the swarm from this start on, whatever was advertised before"),
    SWARM_MANAGERS(
            "swarm-managers",
            "",
            "--swarm-manager",
            Type.STRINGS,
            "HOST:PORT",
            "where managers of this node's swarm may be found besides the addresses it knows"),
    REGISTRY_FOR_DOCKER(
            "registry-for-docker",
            "",
            "--registry-for-docker",
            Type.STRING,
            "DIR",
            "data-root of a Docker Engine on this machine that is a worker: it gets the cluster's registry at localhost"),
    DEBUG("debug", "-D", "--debug", Type.BOOLEAN, "", "log as log-level debug does"),
    LOG_LEVEL(
            "log-level",
            "-l",
            "--log-level",
            Type.STRING,
            "LEVEL",
            "least severe messages to log: trace, debug, info, warn, error, fatal"),
    LOG_FORMAT("log-format", "", "--log-format", Type.STRING, "FORMAT", "text or json"),
    AUDIT_SYSLOG(
            "audit-syslog",
            "",
            "--audit-syslog",
            Type.STRING,
            "ADDRESS",
            "send the audit log to a syslog too: unixgram:///dev/log, udp://HOST:PORT, tcp://HOST:PORT"),
    RAW_LOGS(
            "raw-logs",
            "",
            "--raw-logs",
            Type.BOOLEAN,
            "",
            "full times and no colours in the log, which is what Skep always writes"),
    METRICS_ADDR("metrics-addr", "", "--metrics-addr", Type.STRING, "HOST:PORT", "where to serve /metrics"),
    SHUTDOWN_TIMEOUT(
            "shutdown-timeout",
            "",
            "--shutdown-timeout",
            Type.INTEGER,
            "SECONDS",
            "how long a stop may take before it is forced; -1 waits without limit"),
    ENGINE(
            "engine",
            "",
            "--engine",
            Type.STRING,
            "KIND",
            "what runs containers on this node: containerd, or none for a node without containers"),
    CONTAINERD(
            "containerd",
            "",
            "--containerd",
            Type.STRING,
            "ADDRESS",
            "socket of a containerd that is there; when it is not set, skepd starts one of its own"),
    RUNTIMES(
            "runtimes",
            "",
            "--add-runtime",
            Type.RUNTIMES,
            "NAME=FILE",
            "programs that run containers, besides runc and crun; a container can ask for one by its name"),
    DEFAULT_RUNTIME(
            "default-runtime",
            "",
            "--default-runtime",
            Type.STRING,
            "NAME",
            "the program that runs containers which ask for none; when it is not set, crun if it is installed and works on this machine, else runc"),
    CGROUP_PARENT(
            "cgroup-parent",
            "",
            "--cgroup-parent",
            Type.STRING,
            "CGROUP",
            "parent of the cgroups of containers that name none; /skep when it is not set"),
    LOG_DRIVER(
            "log-driver",
            "",
            "--log-driver",
            Type.STRING,
            "DRIVER",
            "where the output of containers is kept that ask for no log driver"),
    LOG_OPTS(
            "log-opts",
            "",
            "--log-opt",
            Type.OPTIONS,
            "OPTION=VALUE",
            "options of log-driver for all containers that have it; a container's own come first"),
    DEFAULT_ULIMITS(
            "default-ulimits",
            "",
            "--default-ulimit",
            Type.ULIMITS,
            "NAME=SOFT:HARD",
            "limits of processes in containers that name none of that name"),
    DEFAULT_SHM_SIZE(
            "default-shm-size", "", "--default-shm-size", Type.STRING, "SIZE", "size of /dev/shm in containers"),
    DEFAULT_IPC_MODE(
            "default-ipc-mode",
            "",
            "--default-ipc-mode",
            Type.STRING,
            "MODE",
            "whether others may join the shared memory of containers: private or shareable"),
    DEFAULT_CGROUPNS_MODE(
            "default-cgroupns-mode",
            "",
            "--default-cgroupns-mode",
            Type.STRING,
            "MODE",
            "cgroup namespace of containers: private or host; what suits the machine's cgroups when it is not set"),
    INIT("init", "", "--init", Type.BOOLEAN, "", "begin containers with an init that reaps processes"),
    NO_NEW_PRIVILEGES(
            "no-new-privileges",
            "",
            "--no-new-privileges",
            Type.BOOLEAN,
            "",
            "let no process in a container get more rights by what it executes"),
    SECCOMP_PROFILE(
            "seccomp-profile",
            "",
            "--seccomp-profile",
            Type.STRING,
            "FILE",
            "which system calls containers may make: a profile in Docker's form, builtin or unconfined"),
    BUILDER(
            "builder",
            "",
            "--build-cache",
            Type.BUILDER,
            "SIZE",
            "room for what builds keep for the next ones; the oldest goes when a build ends"),
    HTTP_PROXY(
            "http-proxy",
            "",
            "--http-proxy",
            Type.STRING,
            "URL",
            "proxy on the way to registries without TLS, before HTTP_PROXY in the environment"),
    HTTPS_PROXY(
            "https-proxy",
            "",
            "--https-proxy",
            Type.STRING,
            "URL",
            "proxy on the way to registries, before HTTPS_PROXY in the environment"),
    NO_PROXY(
            "no-proxy",
            "",
            "--no-proxy",
            Type.STRING,
            "HOSTS",
            "registries that are reached without a proxy, with commas between, before NO_PROXY in the environment"),
    REGISTRY_MIRRORS(
            "registry-mirrors",
            "",
            "--registry-mirror",
            Type.STRINGS,
            "URL",
            "registries that are asked first for images that name none"),
    INSECURE_REGISTRIES(
            "insecure-registries",
            "",
            "--insecure-registry",
            Type.STRINGS,
            "HOST:PORT|CIDR",
            "registries that may have any certificate, or no TLS; those of this machine always may"),
    MAX_CONCURRENT_DOWNLOADS(
            "max-concurrent-downloads",
            "",
            "--max-concurrent-downloads",
            Type.INTEGER,
            "NUMBER",
            "layers of an image that are fetched at the same time"),
    MAX_CONCURRENT_UPLOADS(
            "max-concurrent-uploads",
            "",
            "--max-concurrent-uploads",
            Type.INTEGER,
            "NUMBER",
            "layers of an image that are sent at the same time"),
    MAX_DOWNLOAD_ATTEMPTS(
            "max-download-attempts",
            "",
            "--max-download-attempts",
            Type.INTEGER,
            "NUMBER",
            "how often a layer is asked for before its pull fails");

    /** The type of a value in the file. */
    enum Type {
        STRING("a string"),
        BOOLEAN("a boolean"),
        INTEGER("a whole number"),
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

    /** Those that a reload takes over; the others wait for the next start. */
    static final Set<Key> RELOADABLE =
            Collections.unmodifiableSet(EnumSet.of(LABELS, DEBUG, LOG_LEVEL, LOG_FORMAT, SHUTDOWN_TIMEOUT));

    final String key;
    /** The flag's short form, or empty. */
    final String shortFlag;

    final String flag;
    final Type type;
    /** Stands for the value in the help; empty for a boolean. */
    final String placeholder;

    final String description;

    Key(String key, String shortFlag, String flag, Type type, String placeholder, String description) {
        this.key = key;
        this.shortFlag = shortFlag;
        this.flag = flag;
        this.type = type;
        this.placeholder = placeholder;
        this.description = description;
    }

    /** Whether values from several places add up instead of replacing each other. */
    boolean isList() {
        return type != Type.BUILDER && type != Type.STRING && type != Type.BOOLEAN && type != Type.INTEGER;
    }

    String[] flags() {
        return shortFlag.isEmpty() ? new String[] {flag} : new String[] {shortFlag, flag};
    }
}
