package io.skep.common.label;

import static io.skep.common.label.LabelAccess.ADMIN;
import static io.skep.common.label.LabelAccess.OPERATOR;
import static io.skep.common.label.LabelAccess.SCOPE;
import static io.skep.common.label.LabelAccess.grant;
import static io.skep.common.label.LabelTarget.BLOB;
import static io.skep.common.label.LabelTarget.CONFIG;
import static io.skep.common.label.LabelTarget.CONTAINER;
import static io.skep.common.label.LabelTarget.ENGINE;
import static io.skep.common.label.LabelTarget.IMAGE;
import static io.skep.common.label.LabelTarget.LEASE;
import static io.skep.common.label.LabelTarget.NETWORK;
import static io.skep.common.label.LabelTarget.NODE;
import static io.skep.common.label.LabelTarget.SECRET;
import static io.skep.common.label.LabelTarget.SERVICE;
import static io.skep.common.label.LabelTarget.SNAPSHOT;
import static io.skep.common.label.LabelTarget.SWARM;
import static io.skep.common.label.SkepLabel.Origin.SKEP;
import static io.skep.common.label.SkepLabel.Origin.USER;

import java.util.List;
import java.util.stream.Stream;

/**
 * A label that has a meaning to Skep. This table is the single source for the keys, the spelling check, the access
 * rules and docs/reference/labels.md.
 *
 * <p>The columns are the key, the objects that have it, who sets it, what an operator needs, its value and its effect.
 * The last two are Markdown. Where a message can name one of several labels, it names the first.
 */
@SuppressWarnings("ImmutableEnumChecker")
public enum SkepLabel {
    ALIASES(
            "io.skep.aliases",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "up to 32 names, separated by commas",
            "more [DNS names](../guides/ports-and-names.md#names-of-a-service) on the service's networks; a"
                    + " change restarts nothing"),
    CONTAINER_NAME(
            "io.skep.container-name",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a name",
            "what [commands](../guides/daily-use.md#names) call its container; deployments set it from"
                    + " `container_name`"),
    NAME(
            "io.skep.name",
            List.of(SERVICE, CONTAINER),
            USER,
            grant("name"),
            "names, separated by commas or spaces",
            "extra names in the [LAN DNS](../guides/floating-address.md#lan-dns)"),

    // Updates and moves
    UPDATE(
            "io.skep.update",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`notify`, `digest`, `patch`, `minor`",
            "reports or installs [newer images](../guides/image-updates.md#automatic-image-updates)"),
    UPDATE_WINDOW(
            "io.skep.update.window",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "such as `Sat,Sun 02:00-05:00`; default `always`",
            "when an update may start"),
    UPDATE_TIME_ZONE(
            "io.skep.update.timezone",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "an IANA time zone; default `UTC`",
            "the time zone of the window"),
    UPDATE_MIN_AGE(
            "io.skep.update.min-age",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a duration such as `3d`",
            "how long a new image must have been known"),
    UPDATE_INTERVAL(
            "io.skep.update.interval",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "at least `1m`; default `1h`",
            "the time between checks"),
    UPDATE_TIMEOUT(
            "io.skep.update.timeout",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "at most `24h`; default `5m`",
            "how long a new image may take to come up"),
    LISTEN_PORTS(
            "io.skep.listen-ports",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "up to 16 TCP ports, separated by commas, or `none`",
            "where a [deployment](../guides/deploy.md#success-or-failure) expects its tasks to listen"),
    SAFE_UPDATE(
            "io.skep.safe-update",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`rolling`",
            "[safe updates](../guides/deploy.md#update-without-downtime) of its stack roll, without a"
                    + " copy of the data"),
    DRAIN_TIMEOUT(
            "io.skep.drain-timeout",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a duration; default `5m`",
            "how long a `start-first` task on a [drained node](../operations/hosts.md#drain-a-node) waits"
                    + " for its replacement"),
    REBALANCE(
            "io.skep.rebalance",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`true`, `false`",
            "a [rebalance](../operations/hosts.md#rebalance-and-drain) moves its tasks despite local data, or never"),
    ROTATE(
            "io.skep.rotate",
            List.of(SECRET, CONFIG),
            USER,
            OPERATOR,
            "`true`, `false`",
            "`docker stack deploy` [creates a version](../guides/compose.md#versions-and-the-docker-cli) when"
                    + " the file has changed"),

    // The data of a service
    VOLUMES(
            "io.skep.volumes",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`keep`",
            "[pins its named and anonymous volumes](../guides/storage.md#named-volumes) under either policy"),
    VOLUMES_COMMON(
            "io.skep.volumes.common",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "volume names, separated by commas",
            "with `keep`: pins these even if the service only reads them or has several replicas"),
    BINDS(
            "io.skep.binds",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`locate`",
            "its tasks [go to nodes that have their bind sources](../guides/storage.md#absolute-bind-mounts)"),
    BINDS_CREATE(
            "io.skep.binds.create",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "paths, separated by commas",
            "with `locate`: these are created if no node has them"),
    BINDS_NEAR(
            "io.skep.binds.near",
            List.of(SERVICE),
            USER,
            grant("mount"),
            "paths, separated by commas",
            "with `locate`: prefers the nodes that have most of these"),
    PROJECT_DIRECTORY(
            "io.skep.project.directory",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "a host path",
            "the directory of a project whose paths are [used in place](../guides/storage.md#directories-in-place)"),
    PROJECT_NODE(
            "io.skep.project.node",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "a node ID",
            "the node that has the project's directory"),
    PROJECT_MOUNTS(
            "io.skep.project.mounts",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "mount targets, separated by commas",
            "the binds that are paths of the project; they keep its tasks on that node"),
    PROJECT_FILES(
            "io.skep.project.files",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "paths, separated by commas",
            "the Compose files of an adopted project, unless they are the default ones"),
    PROJECT_ENV_FILES(
            "io.skep.project.env-files",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "paths, separated by commas",
            "the files that an adopted project reads instead of `.env`"),
    PROJECT_VARIABLES(
            "io.skep.project.variables",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "names, separated by commas",
            "the variables that an adopted service got from a shell; a deployment fails if its files use one that is not set"),
    PROJECT_LOCAL_MOUNTS(
            "io.skep.project.local-mounts",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "mount targets, separated by commas",
            "adopted data that cannot be pinned; deployments keep the service's constraint until its files change these mounts or have constraints"),
    BACKUP(
            "io.skep.backup",
            List.of(SERVICE, LabelTarget.VOLUME),
            USER,
            OPERATOR,
            "`pause`, `stop`, `live`, `off`",
            "how a volume is [backed up](../operations/backup.md#consistency); the volume's label wins"),
    BACKUP_COMMAND(
            "io.skep.backup.command",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a shell command",
            "runs in the container before each backup of its volumes"),
    BACKUP_DISPOSABLE(
            "io.skep.backup.disposable",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "paths in the container, separated by commas",
            "these are [left out of backups](../operations/backup.md#exclude-or-include-a-path), and safe updates do not copy such mounts"),
    BACKUP_ELSEWHERE(
            "io.skep.backup.elsewhere",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "paths in the container, separated by commas",
            "these are [left out of backups](../operations/backup.md#exclude-or-include-a-path), but safe updates still protect them"),
    BACKUP_MOUNTS(
            "io.skep.backup.mounts",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "paths in the container, separated by commas",
            "these are [backed up](../operations/backup.md#exclude-or-include-a-path) whatever their size; in a stack, such mounts become pinned volumes"),
    DATA_MOUNTS(
            "io.skep.data.mounts",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "mount targets, separated by commas",
            "treats these binds [like pinned volumes](../guides/storage.md#host-paths-as-volumes): backed up, copied by"
                    + " safe updates and moved by drains"),
    PROTECT(
            "io.skep.protect",
            List.of(SERVICE),
            USER,
            ADMIN,
            "`true`, `false`, or `OPTION=VALUE`, separated by commas",
            "[protects](../guides/protect.md#in-the-compose-file) its whole stack; deployments set it from `x-skep-protect`"),
    PROTECT_MOUNTS(
            "io.skep.protect.mounts",
            List.of(SERVICE),
            SKEP,
            ADMIN,
            "mount targets, separated by commas",
            "only in tasks: the mounts that are pinned because their stack is [protected](../guides/protect.md)"),
    FILES(
            "io.skep.files",
            List.of(LabelTarget.VOLUME),
            SKEP,
            SCOPE,
            "a digest",
            "the tree of [shipped files](../guides/storage.md#project-files) that belongs to the service's version"),
    FILES_SEED(
            "io.skep.files.seed",
            List.of(LabelTarget.VOLUME),
            SKEP,
            OPERATOR,
            "a digest",
            "the tree that fills a writable volume while it is empty"),
    FILES_UNTRACKED(
            "io.skep.files.untracked",
            List.of(LabelTarget.VOLUME),
            SKEP,
            OPERATOR,
            "a digest",
            "the tree of the files that git does not track, as far as they differ from the seed"),
    FILES_REMOVED(
            "io.skep.files.removed",
            List.of(LabelTarget.VOLUME),
            SKEP,
            OPERATOR,
            "a digest",
            "the tree that lists the shipped files to remove from a writable volume"),
    FILES_REVISION(
            "io.skep.files.revision",
            List.of(LabelTarget.VOLUME),
            SKEP,
            OPERATOR,
            "a counter",
            "the order of a writable volume's versions; a lower value undoes the changes of higher ones"),
    FILES_PATH(
            "io.skep.files.path",
            List.of(LabelTarget.VOLUME),
            SKEP,
            OPERATOR,
            "a path in the project",
            "what `skep volume ls` shows for a volume whose name does not tell it"),
    FILES_OVERWRITE(
            "io.skep.files.overwrite",
            List.of(LabelTarget.VOLUME),
            SKEP,
            OPERATOR,
            "the counter of `--overwrite`",
            "each higher value writes both trees over the volume's files once"),

    // Container options. The grant "device" names generic resources, and stored ones must not gain a meaning.
    DEVICES(
            "io.skep.devices",
            List.of(SERVICE),
            USER,
            grant("host-device"),
            "`/dev/PATH[:CONTAINER_PATH][:rwm]` or CDI names, separated by commas",
            "passes [devices](../guides/compose.md#devices-and-container-options) to the tasks, and places them on nodes that have them"),
    GPUS(
            "io.skep.gpus",
            List.of(SERVICE),
            USER,
            grant("gpus"),
            "`all`, or a number",
            "passes [GPUs](../guides/compose.md#cdi-and-gpus) to the tasks, and places them on nodes that have"
                    + " them"),
    PRIVILEGED(
            "io.skep.privileged",
            List.of(SERVICE),
            USER,
            grant("privileged"),
            "`true`, `false`",
            "like `docker run --privileged`"),
    SHM_SIZE(
            "io.skep.shm-size",
            List.of(SERVICE),
            USER,
            grant("shm-size"),
            "a size such as `256m`",
            "like `docker run --shm-size`"),
    SECURITY_OPT(
            "io.skep.security-opt",
            List.of(SERVICE),
            USER,
            grant("security-opt"),
            "see [container options](../guides/compose.md#devices-and-container-options)",
            "like `docker run --security-opt`"),
    GROUP_ADD(
            "io.skep.group-add",
            List.of(SERVICE),
            USER,
            grant("group-add"),
            "group names or IDs, separated by commas",
            "like `docker run --group-add`"),
    PID("io.skep.pid", List.of(SERVICE), USER, grant("pid"), "`host`", "like `docker run --pid`"),
    IPC(
            "io.skep.ipc",
            List.of(SERVICE),
            USER,
            grant("ipc"),
            "`host`, `private`, `shareable`, `none`",
            "like `docker run --ipc`"),

    // Single volumes
    VOLUME(
            "io.skep.volume",
            List.of(LabelTarget.VOLUME),
            USER,
            OPERATOR,
            "`pinned`, `replicated`, `ephemeral`, `shared`",
            "overrides the [volume policy](../guides/protect.md#pin-volumes); `replicated` keeps a [second"
                    + " copy](../guides/protect.md#replicate-a-volume); `shared` puts it on the"
                    + " [cluster file system](../guides/storage.md#shared-volumes)"),
    VOLUME_SIZE(
            "io.skep.volume.size",
            List.of(LabelTarget.VOLUME),
            USER,
            OPERATOR,
            "a size",
            "the space that a new [replicated volume](../guides/protect.md#size) reserves at least; without it, the volume is sparse"),
    VOLUME_WRITERS(
            "io.skep.volume.writers",
            List.of(LabelTarget.VOLUME),
            USER,
            OPERATOR,
            "`one`, `many`",
            "whether [a second task that writes to it"
                    + " waits](../guides/protect.md#one-database-server-per-directory); by default it does for"
                    + " PostgreSQL and Redis"),
    VOLUME_ANONYMOUS(
            "io.skep.volume.anonymous",
            List.of(LabelTarget.VOLUME),
            SKEP,
            ADMIN,
            "`kept`",
            "tells a node that the manager has named an anonymous volume"),

    // When and where tasks start
    SCHEDULE(
            "io.skep.schedule",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "cron expressions, separated by semicolons, or `@manual`",
            "runs a job on that [schedule](../guides/scheduled-jobs.md)"),
    SCHEDULE_TIME_ZONE(
            "io.skep.schedule.timezone",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "an IANA time zone; default `UTC`",
            "the time zone of the schedule"),
    SCHEDULE_OVERLAP(
            "io.skep.schedule.overlap",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`skip` (default), `queue`, `replace`",
            "what a scheduled time does during a run"),
    SCHEDULE_MISSED(
            "io.skep.schedule.missed",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`run` (default), `skip`",
            "whether a job runs once for the times that it has missed"),
    SCHEDULE_TIMEOUT(
            "io.skep.schedule.timeout",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a duration such as `1h30m`",
            "stops a run that takes longer"),
    SCHEDULE_HISTORY(
            "io.skep.schedule.history",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "up to 100; default 10",
            "the number of runs that are kept"),
    DEPENDS_ON(
            "io.skep.depends-on",
            List.of(SERVICE),
            USER,
            SCOPE,
            "`SERVICE[:CONDITION][?]`, separated by commas",
            "tasks wait for [those services](../guides/compose.md#start-order)"),
    COMPOSE(
            "io.skep.compose",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`true`, `false`",
            "its tasks [start and exit as with Docker Compose](../guides/compose.md#how-tasks-start-and-exit); `skep"
                    + " stack deploy` sets it"),
    COMPOSE_RESTART(
            "io.skep.compose.restart",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`no`, `always`, `unless-stopped`, `on-failure`",
            "if it has data, a [stopped container](deployment-rules.md#stopped-containers) is not replaced; `skep"
                    + " compose` sets it from `restart`"),
    COMPOSE_EXPOSE(
            "io.skep.compose.expose",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "ports, separated by commas; may be empty",
            "its containers expose these and the published ports, and have Compose's project and service labels, for a proxy that reads the socket"),
    NEAR(
            "io.skep.near",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "the name of a service, or `CONTAINER@NODE` for a standalone container",
            "that service and all that name it [prefer one node](../guides/compose.md#traefik-and-the-docker-socket)"),
    NEAR_CONSTRAINTS(
            "io.skep.near.constraints",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "constraints, separated by commas",
            "those of all these services, which decide the node of the first task"),

    // Networks and the proxy
    PORTS(
            "io.skep.ports",
            List.of(SERVICE),
            USER,
            grant("port"),
            "`ADDRESS:PUBLISHED:TARGET[/udp]`, separated by commas",
            "[publishes ports on one address](../guides/ports-and-names.md#publish-a-port-on-one-address)"),
    NETWORK_MODE(
            "io.skep.network-mode",
            List.of(SERVICE),
            USER,
            SCOPE,
            "`service:NAME`, `none`",
            "a [network mode](../guides/ports-and-names.md#network-modes-and-fixed-addresses)"),
    ADDRESSES(
            "io.skep.addresses",
            List.of(SERVICE),
            USER,
            SCOPE,
            "`NETWORK=IP`, separated by commas",
            "the [fixed addresses](../guides/ports-and-names.md#network-modes-and-fixed-addresses) of a single replica"),
    RESERVED(
            "io.skep.reserved",
            List.of(NETWORK),
            USER,
            OPERATOR,
            "addresses, separated by commas",
            "only tasks that ask for them get them"),
    ADOPTED("io.skep.adopted", List.of(NETWORK), SKEP, OPERATOR, "an ID", "the Docker network that it replaces"),
    NETWORK_NODE(
            "io.skep.adopted.node",
            List.of(NETWORK),
            SKEP,
            OPERATOR,
            "a host name",
            "a bridge, macvlan or ipvlan network has its subnets on that node, and its tasks run only there"),
    IPV6_NAT(
            "io.skep.ipv6-nat",
            List.of(NETWORK),
            USER,
            ADMIN,
            "true",
            "on a bridge network with IPv6, published ports forward IPv6 clients to their node's tasks, which see the"
                    + " clients' addresses"),
    NETWORK_READER(
            "io.skep.adopted.near",
            List.of(NETWORK),
            SKEP,
            OPERATOR,
            "as for `io.skep.near`",
            "the proxy that deployments keep the network's services near"),
    PROBE(
            "io.skep.probe",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`off`, or `/PATH`, `PORT`, `PORT/PATH`, `rare` and `auto`, separated by commas",
            "the path that Skep [requests](../operations/monitoring.md#probes) to see whether the service responds; a port that it names is probed too"),
    PROXY_HOST(
            "io.skep.proxy.host",
            List.of(SERVICE),
            USER,
            grant("name"),
            "up to 100 DNS names or wildcards, separated by commas or spaces",
            "serves it over [HTTPS](../guides/https.md) at these names; `io.skep.proxy.NAME.KEY` sets a label for"
                    + " [another route](../guides/https.md#several-routes-for-one-service)"),
    PROXY_PORT(
            "io.skep.proxy.port",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "the container's HTTP port",
            "the proxy connects to it; optional if the service publishes one TCP port"),
    PROXY_PATH(
            "io.skep.proxy.path",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a prefix such as `/api`",
            "the service gets only the requests below it"),
    PROXY_ACCESS(
            "io.skep.proxy.access",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`lan`, `public`",
            "[which clients are accepted](../guides/https.md#lan-and-public-names)"),
    PROXY_OPTIONS(
            "io.skep.proxy.options",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`sticky`, `strip-path`, `hsts`, `http`, `pass-identity`, separated by commas",
            "the [options](../guides/https.md#route-options) of the route"),
    PROXY_LOGIN(
            "io.skep.proxy.login",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`all`, `none`, or up to 100 users, separated by commas",
            "requires a [login](../guides/access-control.md#a-login-in-front-of-apps)"),
    PROXY_LOGIN_EXEMPT(
            "io.skep.proxy.login-exempt",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`lan`, `none`",
            "the clients that need no login"),
    PROXY_REDIRECT(
            "io.skep.proxy.redirect",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a URL, or a path",
            "[redirects](../guides/https.md#redirect) all requests, or the route's own path"),
    PROXY_TLS(
            "io.skep.proxy.tls",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "PEM certificates, `public`, `unverified`, `none`",
            "the port [speaks HTTPS](../guides/https.md#backends-that-speak-only-https), and is verified against these"),
    PROXY_TLS_NAME(
            "io.skep.proxy.tls-name",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "a DNS name",
            "the name that the port's certificate must have"),
    PROXY_CERTIFICATE(
            "io.skep.proxy.certificate",
            List.of(SECRET),
            USER,
            OPERATOR,
            "names, separated by commas",
            "the secret is [your own certificate](../guides/https.md#certificates-for-https) for these names"),

    TLS_NAMES(
            "io.skep.tls.names",
            List.of(SERVICE),
            USER,
            grant("name"),
            "up to 64 DNS names, separated by commas or spaces",
            "its tasks get the [certificates and keys](../guides/https.md#certificates-as-files) of these names"),
    TLS_SIGNAL(
            "io.skep.tls.signal",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`HUP`, `USR1`, `USR2`",
            "sent to its tasks after a renewal of those files"),
    TLS_TRUST(
            "io.skep.tls.trust",
            List.of(SERVICE),
            USER,
            OPERATOR,
            "`true`, `false`",
            "its tasks [trust the private CA](../guides/https.md#calls-between-apps)"),

    // Nodes and the cluster
    REGISTRY(
            "io.skep.registry",
            List.of(NODE),
            USER,
            ADMIN,
            "`pull`, `push`",
            "the worker may pull every image of the [cluster registry](../guides/builds.md#registry), or also push"),
    PROJECTS(
            "io.skep.projects",
            List.of(NODE),
            USER,
            ADMIN,
            "`quiet`, `watched`, `approved`",
            "whether the node's [projects](../guides/projects.md#approve-a-node) cause alarms, are backed up, and may have HTTPS names"),
    VERSION(
            "io.skep.version",
            List.of(ENGINE),
            SKEP,
            ADMIN,
            "the Skep version",
            "tells Skep nodes from Docker Engines"),
    WITHOUT_EXECUTOR(
            "io.skep.without-executor", List.of(ENGINE), SKEP, ADMIN, "the reason", "the node cannot run containers"),
    CLUSTER_WITNESS(
            "io.skep.cluster.witness",
            List.of(NODE),
            SKEP,
            ADMIN,
            "`true`",
            "the manager has the role `witness` in `cluster.yaml`, and passes the leadership on"),
    CLUSTER_LABELS(
            "io.skep.cluster.labels",
            List.of(NODE),
            SKEP,
            ADMIN,
            "label keys",
            "the labels that came from `cluster.yaml`"),
    CLUSTER_REBOOT(
            "io.skep.cluster.reboot",
            List.of(SWARM),
            SKEP,
            ADMIN,
            "JSON",
            "the progress of `skep cluster reboot`; it outlasts an interrupted run"),
    CLUSTER_SHUTDOWN(
            "io.skep.cluster.shutdown",
            List.of(SWARM),
            SKEP,
            ADMIN,
            "a phase and nodes",
            "the progress of `skep cluster shutdown`, until the cluster is back"),
    CLUSTER_HEARTBEAT(
            "io.skep.cluster.heartbeat",
            List.of(SWARM),
            SKEP,
            ADMIN,
            "nanoseconds",
            "the heartbeat period to restore, while `skep cluster apply` restarts nodes; it outlasts an interrupted"
                    + " run"),
    CLUSTER_PROBE(
            "io.skep.cluster.probe",
            List.of(SERVICE, NETWORK),
            SKEP,
            OPERATOR,
            "empty",
            "a temporary object of `skep cluster test` or `apply`; their volumes have it too"),
    KEEP_NETWORK_KEYS_UNTIL(
            "io.skep.keep-network-keys-until",
            List.of(SWARM),
            SKEP,
            ADMIN,
            "a time",
            "the network keys of an [adopted](../getting-started/migrating-from-swarm.md#undo) swarm are not"
                    + " rotated before it"),

    // Builds and deployments
    BUILD("io.skep.build", List.of(CONTAINER), SKEP, OPERATOR, "the build's ID", "the container runs a build step"),
    BUILT_FROM(
            "io.skep.built-from",
            List.of(SERVICE),
            SKEP,
            OPERATOR,
            "the digests of the build's inputs and of its image",
            "a [followed stack builds](../guides/image-updates.md#build-images) the image again only"
                    + " if the inputs change"),
    FILES_KEEP(
            "io.skep.files.keep",
            List.of(CONFIG),
            SKEP,
            OPERATOR,
            "digests",
            "the trees that the managers keep for a rollback"),
    VERSIONS_KEEP(
            "io.skep.versions.keep",
            List.of(CONFIG),
            SKEP,
            OPERATOR,
            "IDs",
            "the old versions of secrets and configs that the managers keep for a rollback"),

    // In containerd and in build caches
    PRIVATE_BLOB("io.skep.private/", BLOB, "pulled with credentials; shared only with a pull that has the same ones"),
    REGISTRY_BLOB("io.skep.registry/", BLOB, "belongs to that repository of the cluster registry"),
    REGISTRY_LEASE("io.skep/registry", LEASE, "holds a manifest of the cluster registry"),
    LEASE_PURPOSE("io.skep/purpose", LEASE, "identifies the operation that the lease is for"),
    CACHED_LAYER("io.skep/layer.", LEASE, "describes a build cache entry"),
    SYNCED("io.skep/synced", SNAPSHOT, "the unpacked layer was synced to disk"),
    BUILD_STEPS("io.skep.build.steps", IMAGE, "a field of the configuration that maps build cache keys to layers");

    /** The start of all keys, except for some {@link Origin#INTERNAL} ones. */
    public static final String PREFIX = "io.skep.";

    /** Who sets a label. */
    public enum Origin {
        USER,
        SKEP,
        /** Skep, outside the API. A key that ends with a separator is a prefix. */
        INTERNAL
    }

    private final String key;
    private final List<LabelTarget> targets;
    private final Origin origin;
    private final LabelAccess access;
    final String value;
    final String effect;

    SkepLabel(String key, LabelTarget target, String effect) {
        this(key, List.of(target), Origin.INTERNAL, ADMIN, "", effect);
    }

    SkepLabel(String key, List<LabelTarget> targets, Origin origin, LabelAccess access, String value, String effect) {
        this.key = key;
        this.targets = targets;
        this.origin = origin;
        this.access = access;
        this.value = value;
        this.effect = effect;
    }

    /** Returns the labels of a type of object. */
    public static List<SkepLabel> on(LabelTarget target) {
        return Stream.of(values())
                .filter(label -> label.targets.contains(target))
                .toList();
    }

    /** Returns the keys of the service labels that start with a prefix. */
    public static List<String> serviceKeys(String prefix) {
        return on(SERVICE).stream()
                .map(SkepLabel::key)
                .filter(key -> key.startsWith(prefix))
                .toList();
    }

    public String key() {
        return key;
    }

    public List<LabelTarget> targets() {
        return targets;
    }

    public Origin origin() {
        return origin;
    }

    public LabelAccess access() {
        return access;
    }
}
