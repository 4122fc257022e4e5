package io.skep.apitypes.finding;

import io.skep.apitypes.finding.Finding.Category;
import io.skep.common.NodeCondition;

/** What a finding reports. A code keeps its name and meaning in later releases, which may add others. */
public enum FindingCode {
    /** The node is not part of a swarm. */
    SWARM_INACTIVE(Category.SWARM),
    /** The manager waits for its unlock key. */
    SWARM_LOCKED(Category.SWARM),
    /** Swarm mode stopped after an error. */
    SWARM_FAILED(Category.SWARM),
    /** The node has not reached a manager yet. */
    SWARM_PENDING(Category.SWARM),
    /** The cluster is a rehearsal of a restore. */
    RESTORE_REHEARSAL(Category.SWARM),

    /** The manager has no leader. */
    QUORUM_LOST(Category.QUORUM),

    /** A manager is down or disconnected. */
    MANAGER_UNAVAILABLE(Category.MANAGER),
    /** The leader cannot reach a manager whose node is ready. */
    MANAGER_UNREACHABLE(Category.MANAGER),
    /** The manager has started, and does not know the current state yet. */
    MANAGER_CATCHING_UP(Category.MANAGER),

    /** A node is down or disconnected. */
    NODE_UNAVAILABLE(Category.NODE),
    /** A node is drained or paused. */
    NODE_NOT_ACTIVE(Category.NODE),
    /** A node without tasks could run a service. */
    NODE_IDLE(Category.NODE),
    /** A node cannot run some services. */
    NODE_UNSUITABLE(Category.NODE),

    /** A node lost its address, and cannot choose a new one. */
    NODE_ADDRESS(Category.CONDITION),
    /** A manager's background work keeps ending in an unexpected error. */
    NODE_BACKGROUND_WORK(Category.CONDITION),
    /** The leader reports a backup that failed or is overdue. */
    NODE_BACKUP(Category.CONDITION),
    /** A node's clock is behind the last stored time, or differs from the managers'. */
    NODE_CLOCK_SKEW(Category.CONDITION),
    /** Heat slows a node's CPU. */
    NODE_CPU_THROTTLED(Category.CONDITION),
    /** A manager cannot run the dashboard. */
    NODE_DASHBOARD(Category.CONDITION),
    /** A node cannot exchange overlay traffic with another. */
    NODE_DATA_PATH(Category.CONDITION),
    /** A node's proxy has found that the route to a device needs another setting. */
    NODE_DEVICE_ROUTE(Category.CONDITION),
    /** A file system under a node's data root is full. */
    NODE_DISK_FULL(Category.CONDITION),
    /** A file system under a node's data root is nearly full. */
    NODE_DISK_PRESSURE(Category.CONDITION),
    /** A node cannot write its data, or cannot mount overlays there. */
    NODE_DISK_UNWRITABLE(Category.CONDITION),
    /** A Docker Engine worker gives full control to every client certificate. */
    NODE_DOCKER_API(Category.CONDITION),
    /** Two hosts use the same node certificate. */
    NODE_DUPLICATE_IDENTITY(Category.CONDITION),
    /** A node's eMMC device is nearly worn out. */
    NODE_EMMC_WEAR(Category.CONDITION),
    /** A node's file system has errors, or has turned read-only. */
    NODE_FILE_SYSTEM(Category.CONDITION),
    /** A ready node is missing from gossip. */
    NODE_GOSSIP(Category.CONDITION),
    /** The DNS servers of a node's host no longer resolve names. */
    NODE_HOST_DNS(Category.CONDITION),
    /** No upstream server of the LAN DNS responds. */
    NODE_LAN_DNS(Category.CONDITION),
    /** A manager cannot write its local backup of the cluster state. */
    NODE_LOCAL_BACKUP(Category.CONDITION),
    /** A manager cannot write its Raft log, or Raft has stopped. */
    NODE_MANAGER_FAILED(Category.CONDITION),
    /** A port is in use on a node, or is bound to an address that no node has. */
    NODE_PORT_CONFLICT(Category.CONDITION),
    /** A node cannot run the HTTPS proxy as configured. */
    NODE_PROXY(Category.CONDITION),
    /** A node's RAID array or ZFS pool is degraded. */
    NODE_RAID_DEGRADED(Category.CONDITION),
    /** A node cannot restore its firewall rules, routes or links. */
    NODE_REPAIR_FAILED(Category.CONDITION),
    /** The backup repository records that another machine has replaced this manager. */
    NODE_REPLACED(Category.CONDITION),
    /** A routing rule or route of another program, such as a VPN, diverts the traffic of a node's apps. */
    NODE_ROUTING(Category.CONDITION),
    /** A node's containerd does not respond, or its engine failed to start. */
    NODE_RUNTIME_UNAVAILABLE(Category.CONDITION),
    /** A worker cannot refresh its copy of the cluster state, which a takeover needs. */
    NODE_SHARED_STATE(Category.CONDITION),
    /** A node's cluster file system is not mounted, or does not respond. */
    NODE_SHARED_VOLUME_ROOT(Category.CONDITION),
    /** An overlay network overlaps a route of a host. */
    NODE_SUBNET_COLLISION(Category.CONDITION),
    /** A node's supply voltage was too low. */
    NODE_UNDERVOLTAGE(Category.CONDITION),
    /** A node reports a condition that only a later release knows. */
    NODE_CONDITION(Category.CONDITION),
    /** A host needs a reboot. */
    REBOOT_DUE(Category.CONDITION),
    /** A reboot of the hosts has not finished. */
    REBOOT_IN_PROGRESS(Category.CONDITION),
    /** The cluster is shutting down, or has not fully returned from a shutdown. */
    SHUTDOWN_IN_PROGRESS(Category.CONDITION),

    /** Another device uses the floating address. */
    FLOATING_ADDRESS_CONFLICT(Category.ADDRESS),
    /** No manager can hold the floating address. */
    FLOATING_ADDRESS_UNAVAILABLE(Category.ADDRESS),

    /** No task of a service runs. */
    SERVICE_DOWN(Category.SERVICE),
    /** Only some tasks of a service run. */
    SERVICE_TASKS_MISSING(Category.SERVICE),
    /** All tasks of a service run, but clients cannot fully reach some or all of them. */
    SERVICE_UNREACHABLE(Category.SERVICE),
    /** The tasks of a service run, but keep failing. */
    SERVICE_CRASH_LOOP(Category.SERVICE),
    /** A service was stopped on request. */
    SERVICE_STOPPED(Category.SERVICE),
    /** Tasks of a service are missing for a backup, a move, a restart or other planned work. */
    SERVICE_INTERRUPTED(Category.SERVICE),
    /** A global service cannot run on some nodes. */
    SERVICE_SKIPS_NODES(Category.SERVICE),
    /** A rollback closed a cycle of dependencies, which are ignored. */
    DEPENDENCY_CYCLE(Category.SERVICE),
    /** An earlier release stored a service's dependency label, so it has no effect. */
    DEPENDENCY_LABEL_INACTIVE(Category.SERVICE),
    /** An earlier release stored a service's schedule label, so it has no effect. */
    SCHEDULE_LABEL_INACTIVE(Category.SERVICE),
    /** A job has a task that failed or cannot be scheduled. */
    JOB_BLOCKED(Category.SERVICE),
    /** The last run of a scheduled job failed. */
    JOB_RUN_FAILED(Category.SERVICE),
    /** The last run of a scheduled job timed out. */
    JOB_RUN_TIMED_OUT(Category.SERVICE),
    /** Scheduled times were skipped, because a run is still in progress. */
    JOB_RUNS_SKIPPED(Category.SERVICE),
    /** A job's next scheduled time has already fired, because a clock was wrong. */
    JOB_TIME_ALREADY_FIRED(Category.SERVICE),
    /** A task cannot start yet; a reason for waiting says why. */
    TASK_WAITING(Category.SERVICE),
    /** A task is about to be scheduled. */
    TASK_SCHEDULABLE(Category.SERVICE),
    /** A task waits for its predecessor to stop, or for the restart delay. */
    TASK_START_DELAYED(Category.SERVICE),
    /** A task has a node, and does not run yet. */
    TASK_STARTING(Category.SERVICE),
    /** A task runs. */
    TASK_RUNNING(Category.SERVICE),
    /** A task replaces one that failed. */
    TASK_RESTARTED(Category.SERVICE),
    /** A task was replaced by one on another node. */
    TASK_RESCHEDULED(Category.SERVICE),
    /** A task has a successor. */
    TASK_REPLACED(Category.SERVICE),
    /** A rebalance is moving a task. */
    TASK_REBALANCING(Category.SERVICE),
    /** A task runs on a drained node until its replacement does. */
    TASK_DRAINING(Category.SERVICE),
    /** A job's task or a setup task has completed. */
    TASK_COMPLETED(Category.SERVICE),
    /** A task exited with 0, and its restart policy does not replace it. */
    TASK_EXITED(Category.SERVICE),
    /** A task was stopped, evicted or lost. */
    TASK_STOPPED(Category.SERVICE),
    /** A task failed, and will be replaced. */
    TASK_FAILED(Category.SERVICE),
    /** A task failed, and its restart policy does not replace it. */
    TASK_NOT_RESTARTED(Category.SERVICE),
    /** A task's container is paused, or its main process is stopped. */
    TASK_FROZEN(Category.SERVICE),
    /** An interface, address or route of a task is missing. */
    TASK_INTERFACE_MISSING(Category.SERVICE),
    /** A task's names do not resolve to it. */
    TASK_NAME_UNRESOLVED(Category.SERVICE),
    /** A published port or virtual IP does not lead to a task. */
    TASK_PORT_UNROUTED(Category.SERVICE),
    /** A task has a published or proxied port open only on loopback. */
    TASK_PORT_LOOPBACK(Category.SERVICE),
    /** A task does not listen on a port that its clients need. */
    TASK_PORT_CLOSED(Category.SERVICE),
    /** Clients wait at a task's port, and its queue does not advance. */
    TASK_PORT_STALLED(Category.SERVICE),
    /** A task listens on none of its published ports, or has closed its last unpublished one. */
    TASK_PORTS_UNPUBLISHED(Category.SERVICE),
    /** Clients cannot reach a task, for a cause that only a later release knows. */
    TASK_UNREACHABLE(Category.SERVICE),

    /** A container of a project keeps exiting soon after its start. */
    PROJECT_CRASH_LOOP(Category.SERVICE),
    /** A container of a project fails its health check. */
    PROJECT_UNHEALTHY(Category.SERVICE),
    /** A container of a project has failed, stays paused or has not returned after a boot, and nothing starts it. */
    PROJECT_CONTAINER_FAILED(Category.SERVICE),
    /** A service of a project runs, but fails the probes of its names or ports. */
    PROJECT_UNREACHABLE(Category.SERVICE),
    /** A project was updated without a restore point, or with one that lacks a database. */
    PROJECT_NO_RESTORE_POINT(Category.DATA),
    /** An app keeps its former image, because the owner has rolled an update back. */
    IMAGE_ROLLED_BACK(Category.IMAGE),
    /** A project's directory was renamed, so it runs without the volumes that have its former name. */
    PROJECT_RENAMED(Category.DATA),
    /** A container of a project has no known fault. */
    PROJECT_CONTAINER_STATE(Category.SERVICE),
    /** A node has more projects than it can report. */
    PROJECTS_OMITTED(Category.SERVICE),

    /** A service's update or rollback is paused. */
    UPDATE_PAUSED(Category.UPDATE),
    /** A service is rolling back, or has rolled back. */
    UPDATE_ROLLED_BACK(Category.UPDATE),

    /** A stack is being deployed. */
    DEPLOYMENT_IN_PROGRESS(Category.STACK),
    /** A move leaves behind the copies from before safe updates. */
    DEPLOYMENT_COPY_LEFT(Category.STACK),
    /** A problem follows a deployment within a day. */
    DEPLOYMENT_RECENT(Category.STACK),
    /** A deployment failed within the last day. */
    DEPLOYMENT_FAILED(Category.STACK),
    /** A stack is stopped until its data can be restored. */
    DEPLOYMENT_RESTORE_STUCK(Category.STACK),

    /** A followed stack differs from its commit. */
    GIT_DRIFT(Category.GIT),
    /** Deployment from git is paused after a restore of the cluster. */
    GIT_PAUSED(Category.GIT),
    /** Deployment from git is suspended, because its user lost a permission. */
    GIT_SUSPENDED(Category.GIT),
    /** A commit failed to deploy. */
    GIT_DEPLOYMENT_FAILED(Category.GIT),
    /** A commit waits, because it would leave data behind or widen access. */
    GIT_DEPLOYMENT_WAITING(Category.GIT),
    /** A followed repository cannot be read. */
    GIT_UNREACHABLE(Category.GIT),

    /** Image updates are paused after a restore of the cluster. */
    IMAGE_UPDATES_PAUSED(Category.IMAGE),
    /** A service's update label has no effect. */
    IMAGE_LABEL_INACTIVE(Category.IMAGE),
    /** Checks of a registry for newer images keep failing. */
    IMAGE_REGISTRY_UNREACHABLE(Category.IMAGE),
    /** A newer release is available, but outside the update policy. */
    IMAGE_OUTSIDE_POLICY(Category.IMAGE),
    /** A newer image is available. */
    IMAGE_AVAILABLE(Category.IMAGE),
    /** A newer image is skipped, because it lacks the platform of some nodes. */
    IMAGE_UNSUITABLE(Category.IMAGE),
    /** A newer image is skipped after an earlier attempt. */
    IMAGE_SKIPPED(Category.IMAGE),
    /** A service cannot be updated to a newer image. */
    IMAGE_UPDATE_REJECTED(Category.IMAGE),
    /** A newer image has its volume at another path, and waits for the owner. */
    IMAGE_UPDATE_WAITING(Category.IMAGE),
    /** The check for a service's newer image failed. */
    IMAGE_CHECK_FAILED(Category.IMAGE),

    /** A service runs apart from the one that needs to see it through the Docker socket. */
    SERVICE_NOT_NEAR(Category.PROXY),
    /** A service requests a route, but the proxy is off. */
    PROXY_OFF(Category.PROXY),
    /** A service has a route. */
    PROXY_ROUTED(Category.PROXY),
    /** A route was requested while the proxy was off, and is not accepted yet. */
    PROXY_ROUTE_NOT_ACCEPTED(Category.PROXY),
    /** A route that was requested while the proxy was off cannot be accepted. */
    PROXY_ROUTE_INVALID(Category.PROXY),
    /** A project requests a route, but its node's projects are not approved. */
    PROJECT_ROUTE_NOT_APPROVED(Category.PROXY),
    /** A project's route is not served, because its labels are invalid or clients could bypass its login. */
    PROJECT_ROUTE_REFUSED(Category.PROXY),
    /** A project's proxy labels have changed, but the names that an administrator has stored replace them. */
    PROJECT_LABELS_OVERRIDDEN(Category.PROXY),
    /** A project's label for a login is gone, and the login stays until an administrator gives it up. */
    PROJECT_LOGIN_KEPT(Category.PROXY),
    /** Another route has the same URL. */
    PROXY_ROUTE_CONFLICT(Category.PROXY),
    /** A service publishes a port that the proxy needs. */
    PROXY_PORT_PUBLISHED(Category.PROXY),
    /** A node's LAN domain differs from the proxy's. */
    PROXY_LAN_DOMAIN_DIFFERS(Category.PROXY),
    /** A routed service has unreachable tasks. */
    PROXY_BACKEND_FAILING(Category.PROXY),
    /** The proxy cannot reach a task that may still be starting. */
    PROXY_BACKEND_STARTING(Category.PROXY),
    /** A routed task is unknown to the routing mesh. */
    PROXY_BACKEND_UNKNOWN(Category.PROXY),
    /** A task refuses the proxy's connections. */
    PROXY_BACKEND_REFUSED(Category.PROXY),
    /** The proxy's connections to a task time out. */
    PROXY_BACKEND_TIMEOUT(Category.PROXY),
    /** A task does not respond to the proxy's requests. */
    PROXY_BACKEND_NO_RESPONSE(Category.PROXY),
    /** A task's response to the proxy is not HTTP. */
    PROXY_BACKEND_INVALID_RESPONSE(Category.PROXY),
    /** A task expects TLS where the proxy sends plain HTTP. */
    PROXY_BACKEND_EXPECTS_TLS(Category.PROXY),
    /** A task fails the proxy's TLS handshake, or does not respond. */
    PROXY_BACKEND_HANDSHAKE_FAILED(Category.PROXY),
    /** A task responds to the proxy's requests with an error. */
    PROXY_BACKEND_ERROR_STATUS(Category.PROXY),
    /** A task redirects the probed page to itself. */
    PROXY_BACKEND_REDIRECT_LOOP(Category.PROXY),
    /** A task's response to the proxy ends before its announced length. */
    PROXY_BACKEND_TRUNCATED(Category.PROXY),
    /** A device behind the proxy fails its probe. */
    PROXY_DEVICE_UNREACHABLE(Category.PROXY),
    /** A port of a node's proxy cannot be reached, as behind a firewall. */
    PROXY_UNREACHABLE(Category.PROXY),
    /** A route passes its probe, but its clients get only errors. */
    PROXY_CLIENT_ERRORS(Category.PROXY),
    /** The probe of a published port fails, or that of a route through one node. */
    PROBE_FAILED(Category.PROXY),
    /** A start page has always responded with 500, which is normal for some applications. */
    PROBE_NEVER_PASSED(Category.PROXY),

    /** The API's server or CA certificate expires soon, or has expired. */
    API_CERTIFICATE_EXPIRY(Category.CERTIFICATE),
    /** The swarm's root CA certificate expires soon, or has expired. */
    SWARM_CA_EXPIRY(Category.CERTIFICATE),
    /** A node's swarm certificate was not renewed in time. */
    SWARM_CERTIFICATE_EXPIRY(Category.CERTIFICATE),
    /** Neither a CA nor a secret provides a name's certificate. */
    PROXY_CERTIFICATE_NO_SOURCE(Category.CERTIFICATE),
    /** A name's certificate expires soon, or has expired. */
    PROXY_CERTIFICATE_EXPIRY(Category.CERTIFICATE),
    /** The secret with a name's certificate is invalid. */
    PROXY_CERTIFICATE_INVALID_SECRET(Category.CERTIFICATE),
    /** The order of a name's certificate failed. */
    PROXY_CERTIFICATE_ORDER_FAILED(Category.CERTIFICATE),

    /** A service has failed over without its data. */
    DATA_ABANDONED(Category.DATA),
    /** A node has a second copy of some data, which no task uses. */
    DATA_SECOND_COPY(Category.DATA),
    /** No service uses a volume or host path. */
    DATA_UNUSED(Category.DATA),
    /** Docker Compose runs a project on a node, outside any stack. */
    COMPOSE_PROJECT_UNMANAGED(Category.DATA),
    /** Docker Compose runs a project beside the stack of that name. */
    COMPOSE_PROJECT_DUPLICATE(Category.DATA),
    /** A file system that a task writes to has no space or no inodes left. */
    MOUNT_FULL(Category.DATA),
    /** A file system that a task writes to has turned read-only. */
    MOUNT_READ_ONLY(Category.DATA),
    /** The file system behind a task's mount returns errors, or does not respond. */
    MOUNT_FAILED(Category.DATA),
    /** A host path was unmounted or replaced while a task was using it. */
    MOUNT_DETACHED(Category.DATA),
    /** A task's volume or host path stays empty while its container's layer grows. */
    MOUNT_BYPASSED(Category.DATA),
    /** A volume exists on several nodes, and no copy is chosen. */
    VOLUME_AMBIGUOUS(Category.DATA),
    /** A volume is pinned to a node that accepts no tasks. */
    VOLUME_STRANDED(Category.DATA),
    /** A volume is moving to another node. */
    VOLUME_MOVING(Category.DATA),
    /** A volume is still on a drained node, because its move did not complete. */
    VOLUME_NOT_DRAINED(Category.DATA),
    /** A volume's replication could not be turned on or off. */
    REPLICATION_CHANGE_FAILED(Category.DATA),
    /** A replicated volume has only one current copy. */
    REPLICATION_OUT_OF_SYNC(Category.DATA),
    /** A node reports an error about its replica. */
    REPLICATION_ERROR(Category.DATA),
    /** A replicated volume would not fail over by itself. */
    REPLICATION_NO_FAILOVER(Category.DATA),
    /** The standby of a replicated volume has another CPU architecture than its primary. */
    REPLICATION_ARCHITECTURE(Category.DATA),
    /** A node keeps an earlier replica, which no task uses. */
    REPLICA_UNUSED(Category.DATA),
    /** The file system of a replicated volume has errors. */
    REPLICA_DAMAGED(Category.DATA),
    /** A replicated volume is full, or cannot grow. */
    REPLICA_FULL(Category.DATA),
    /** A comparison found that the two replicas of a volume differ. */
    REPLICAS_DIFFER(Category.DATA),
    /** Some data of an app is on only one node. */
    APP_UNPROTECTED(Category.DATA),
    /** An app's data has a second copy, but the app is not known to survive the loss of a node. */
    APP_WOULD_WAIT(Category.DATA),
    /** A standby has found that it could not start a task. */
    STANDBY_NOT_READY(Category.DATA),
    /** The last pass of a periodic copy failed, or no node can be its standby. */
    PERIODIC_COPY_FAILED(Category.DATA),
    /** A periodic copy is much older than its interval. */
    PERIODIC_COPY_OVERDUE(Category.DATA),
    /** A periodic copy is not refreshed, because its source is missing. */
    PERIODIC_COPY_REFUSED(Category.DATA),
    /** Periodically copied data was emptied or replaced, and the standby keeps its former files for a week. */
    PERIODIC_COPY_EMPTIED(Category.DATA),
    /** A node keeps a periodic copy of data that has been replaced since. */
    PERIODIC_COPY_UNUSED(Category.DATA),
    /** The node of periodically copied data is down, and the failover needs a command. */
    FAILOVER_AWAITS_COMMAND(Category.DATA),
    /** The node of periodically copied data is down, and the standby cannot take over. */
    FAILOVER_BLOCKED(Category.DATA),
    /** Data has failed over, and has not been taken back to its node. */
    APP_AWAY_FROM_HOME(Category.DATA),
    /** An app has no standby, although the owner has protected all apps. */
    APP_NOT_PROTECTED(Category.DATA),
    /** A node keeps files that a failover has left behind or set aside. */
    FAILOVER_FILES_KEPT(Category.DATA),
    /** A periodic copy has taken over, although something else had changed it. */
    FAILOVER_COPY_CHANGED(Category.DATA),
    /** A standby's CPU lacks instructions that the node with the data has. */
    STANDBY_CPU_LACKS_FEATURES(Category.DATA),

    /** A backup or the maintenance of its repository failed. */
    BACKUP_FAILED(Category.BACKUP),
    /** A backup or the maintenance of its repository is overdue. */
    BACKUP_OVERDUE(Category.BACKUP),
    /** A volume's latest backup, or its dump, has become empty or has shrunk sharply. */
    BACKUP_SUSPECT(Category.BACKUP),
    /** A volume's latest backup has no files, and neither had the one before. */
    BACKUP_EMPTY(Category.BACKUP),
    /** An app did not start from its backup in its last drill. */
    BACKUP_DRILL_FAILED(Category.BACKUP),
    /** An app's last drill was skipped, for example because it did not fit the disk. */
    BACKUP_DRILL_SKIPPED(Category.BACKUP),
    /** An app has data that is neither backed up nor excluded. */
    MOUNT_NOT_BACKED_UP(Category.BACKUP),
    /** A label about backups names a path that its container does not have. */
    BACKUP_LABEL_UNMATCHED(Category.BACKUP),
    /** The apps have data, and the cluster has no repository. */
    NO_BACKUP(Category.BACKUP),
    /** The apps have data, and the cluster has no channel for notifications. */
    NO_CHANNEL(Category.BACKUP),

    /** A notification channel cannot deliver its messages. */
    NOTIFICATION_FAILED(Category.NOTIFICATION),

    /** The check that the subject names found no problem. */
    HOST_CHECK_PASSED(Category.HOST),
    /** The check that the subject names could not be made. */
    HOST_CHECK_SKIPPED(Category.HOST),
    /** The daemon did not respond. */
    HOST_DAEMON_UNRESPONSIVE(Category.HOST),
    /** Another program has replaced or deleted the API socket. */
    HOST_SOCKET_REPLACED(Category.HOST),
    /** The kernel is too old. */
    HOST_KERNEL_TOO_OLD(Category.HOST),
    /** Required kernel modules are missing. */
    HOST_KERNEL_MODULES_MISSING(Category.HOST),
    /** The modules of the running kernel are no longer installed. */
    HOST_KERNEL_REPLACED(Category.HOST),
    /** The kernel cannot encrypt overlay networks. */
    HOST_IPSEC_MISSING(Category.HOST),
    /** The host has 1 GiB of memory or less. */
    HOST_MEMORY_LOW(Category.HOST),
    /** No cgroup file system is mounted. */
    HOST_CGROUPS_MISSING(Category.HOST),
    /** Memory limits are not enforced. */
    HOST_MEMORY_CGROUP_DISABLED(Category.HOST),
    /** The configured socket of containerd does not exist. */
    HOST_CONTAINERD_SOCKET_MISSING(Category.HOST),
    /** The system's containerd runs without containers. */
    HOST_CONTAINERD_IDLE(Category.HOST),
    /** No init binary for containers is installed. */
    HOST_INIT_MISSING(Category.HOST),
    /** A binary that the engine needs is not installed. */
    HOST_BINARY_MISSING(Category.HOST),
    /** No OCI runtime can run a container. */
    HOST_RUNTIME_FAILED(Category.HOST),
    /** The preferred OCI runtime fails, so another is used. */
    HOST_RUNTIME_FALLBACK(Category.HOST),
    /** Another process uses a port of the API or the swarm. */
    HOST_PORT_IN_USE(Category.HOST),
    /** The firewall blocks a port of the API. */
    HOST_FIREWALL_BLOCKS_API(Category.HOST),
    /** The firewall blocks a port of the swarm. */
    HOST_FIREWALL_BLOCKS_SWARM(Category.HOST),
    /** The MTU is lower than Docker Engine nodes assume. */
    HOST_MTU_LOW(Category.HOST),
    /** The API's certificate is not valid yet. */
    HOST_CERTIFICATE_NOT_YET_VALID(Category.HOST),
    /** The API's certificates or key cannot be loaded. */
    HOST_CERTIFICATE_UNUSABLE(Category.HOST),
    /** The data root has little free space. */
    HOST_DISK_LOW(Category.HOST),
    /** The file system of the data root cannot hold overlay mounts. */
    HOST_OVERLAY_UNSUPPORTED(Category.HOST),
    /** The data root is on a version of OpenZFS without overlay mounts. */
    HOST_ZFS_TOO_OLD(Category.HOST),
    /** The host is an unprivileged container. */
    HOST_UNPRIVILEGED_CONTAINER(Category.HOST),
    /** The virtual CPU has no AES instructions. */
    HOST_AES_MISSING(Category.HOST),
    /** The clock is not synchronized. */
    HOST_CLOCK_UNSYNCHRONIZED(Category.HOST),
    /** The installation lacks the AOT cache for faster startup. */
    HOST_AOT_CACHE_MISSING(Category.HOST),
    /** The kernel lacks DRBD 8.4, which replicated volumes need. */
    HOST_DRBD_MISSING(Category.HOST),
    /** Another version of DRBD is installed. */
    HOST_DRBD_VERSION(Category.HOST),
    /** The package drbd-utils is not installed. */
    HOST_DRBD_TOOLS_MISSING(Category.HOST),
    /** DRBD is installed, but cannot create a device, as with a page size of 16 KiB. */
    HOST_DRBD_UNUSABLE(Category.HOST),
    /** The data root is on an SD card, which slows replicated volumes. */
    HOST_REPLICAS_ON_SD_CARD(Category.HOST),
    /** The node uses Wi-Fi, which slows replicated volumes. */
    HOST_REPLICAS_OVER_WIFI(Category.HOST),

    /** A step or the result of an adoption. */
    ADOPTION_PROGRESS(Category.ADOPTION),
    /** The numbers of the swarm's objects. */
    ADOPTION_SWARM_CONTENTS(Category.ADOPTION),
    /** Docker's swarm state or credentials cannot be read. */
    ADOPTION_SWARM_UNREADABLE(Category.ADOPTION),
    /** The swarm has a kind of object that Skep does not support. */
    ADOPTION_OBJECT_UNSUPPORTED(Category.ADOPTION),
    /** The swarm is in FIPS mode. */
    ADOPTION_FIPS(Category.ADOPTION),
    /** A rotation of the root CA is in progress. */
    ADOPTION_CA_ROTATING(Category.ADOPTION),
    /** The swarm uses an external CA. */
    ADOPTION_CA_EXTERNAL(Category.ADOPTION),
    /** The root CA is not usable. */
    ADOPTION_CA_UNUSABLE(Category.ADOPTION),
    /** A manager is not ready. */
    ADOPTION_MANAGER_NOT_READY(Category.ADOPTION),
    /** A worker is not ready. */
    ADOPTION_WORKER_NOT_READY(Category.ADOPTION),
    /** A network uses a network plugin. */
    ADOPTION_NETWORK_PLUGIN(Category.ADOPTION),
    /** A network uses an IPAM plugin. */
    ADOPTION_IPAM_PLUGIN(Category.ADOPTION),
    /** A secret uses a plugin. */
    ADOPTION_SECRET_PLUGIN(Category.ADOPTION),
    /** A service runs a plugin. */
    ADOPTION_PLUGIN_SERVICE(Category.ADOPTION),
    /** A service is being updated. */
    ADOPTION_SERVICE_UPDATING(Category.ADOPTION),
    /** A service uses a log driver that Skep does not have. */
    ADOPTION_LOG_DRIVER(Category.ADOPTION),
    /** A service on a manager would not restart. */
    ADOPTION_NO_RESTART(Category.ADOPTION),
    /** A service on a manager uses a volume of a managed plugin. */
    ADOPTION_VOLUME_PLUGIN(Category.ADOPTION),
    /** A service binds a path in Docker's data root. */
    ADOPTION_BINDS_DOCKER_ROOT(Category.ADOPTION),
    /** An object has a setting of a newer Docker. */
    ADOPTION_FIELD_UNKNOWN(Category.ADOPTION),
    /** A managed plugin stops with Docker. */
    ADOPTION_PLUGIN_STOPS(Category.ADOPTION),
    /** Docker's version is not supported. */
    ADOPTION_DOCKER_VERSION(Category.ADOPTION),
    /** Docker remaps user namespaces. */
    ADOPTION_USER_NAMESPACES(Category.ADOPTION),
    /** Docker has an authorization plugin. */
    ADOPTION_AUTHORIZATION_PLUGIN(Category.ADOPTION),
    /** Docker uses its nftables backend. */
    ADOPTION_NFTABLES_BACKEND(Category.ADOPTION),
    /** Docker does not run with its usual systemd units. */
    ADOPTION_SYSTEMD_UNITS(Category.ADOPTION),
    /** The flags of dockerd are not adopted. */
    ADOPTION_FLAGS_IGNORED(Category.ADOPTION),
    /** A setting of Docker's is not adopted. */
    ADOPTION_SETTING_IGNORED(Category.ADOPTION),
    /** Skep is set up to run beside Docker. */
    ADOPTION_BESIDE_DOCKER(Category.ADOPTION),
    /** The data root has data of an earlier Skep. */
    ADOPTION_DATA_ROOT_IN_USE(Category.ADOPTION),
    /** A container that is not part of a service stops with Docker. */
    ADOPTION_CONTAINER_STOPS(Category.ADOPTION),
    /** A plugin's volume is not copied. */
    ADOPTION_VOLUME_NOT_COPIED(Category.ADOPTION),
    /** A volume has a size quota. */
    ADOPTION_VOLUME_QUOTA(Category.ADOPTION),
    /** The sizes of the images and volumes to copy. */
    ADOPTION_COPY_SIZE(Category.ADOPTION),
    /** The copies do not fit into the data root. */
    ADOPTION_DISK_LOW(Category.ADOPTION),
    /** A local network could not be adopted. */
    ADOPTION_NETWORK_NOT_COPIED(Category.ADOPTION),
    /** Docker's manager certificate has expired since the adoption. */
    ADOPTION_UNDO_CERTIFICATE_EXPIRED(Category.ADOPTION),
    /** The root CA was rotated since the adoption. */
    ADOPTION_UNDO_CA_ROTATED(Category.ADOPTION),
    /** The network keys were rotated since the adoption. */
    ADOPTION_UNDO_KEYS_ROTATED(Category.ADOPTION),
    /** The remains of an interrupted conversion could not be removed. */
    ADOPTION_UNDO_CLEANUP_FAILED(Category.ADOPTION),
    /** The location of the data that was written under Skep. */
    ADOPTION_UNDO_DATA_KEPT(Category.ADOPTION),
    /** The return to Docker continues although one of its steps failed. */
    ADOPTION_UNDO_STEP_FAILED(Category.ADOPTION),
    /** What carries over of a Compose project. */
    ADOPTION_PROJECT_CARRIED_OVER(Category.ADOPTION),
    /** How a Compose project differs afterwards. */
    ADOPTION_PROJECT_DIFFERS(Category.ADOPTION),
    /** Why a Compose project cannot be adopted. */
    ADOPTION_PROJECT_UNSUPPORTED(Category.ADOPTION),
    /** How a plain container differs afterwards. */
    ADOPTION_CONTAINER_DIFFERS(Category.ADOPTION),
    /** Why a plain container cannot be adopted. */
    ADOPTION_CONTAINER_UNSUPPORTED(Category.ADOPTION),
    /** What carries over of a network or port. */
    ADOPTION_NETWORK_CARRIED_OVER(Category.ADOPTION),
    /** How a network or port differs afterwards. */
    ADOPTION_NETWORK_DIFFERS(Category.ADOPTION),
    /** Why a network or port cannot be adopted. */
    ADOPTION_NETWORK_UNSUPPORTED(Category.ADOPTION),
    /** What carries over of a volume. */
    ADOPTION_VOLUME_CARRIED_OVER(Category.ADOPTION),
    /** How a volume differs afterwards. */
    ADOPTION_VOLUME_DIFFERS(Category.ADOPTION),
    /** Why a volume cannot be adopted. */
    ADOPTION_VOLUME_UNSUPPORTED(Category.ADOPTION),
    /** What carries over of a Compose host. */
    ADOPTION_HOST_CARRIED_OVER(Category.ADOPTION),
    /** How a Compose host differs afterwards. */
    ADOPTION_HOST_DIFFERS(Category.ADOPTION),
    /** Why a Compose host cannot be adopted. */
    ADOPTION_HOST_UNSUPPORTED(Category.ADOPTION),
    /** How long an app is expected to be down. */
    ADOPTION_DOWNTIME(Category.ADOPTION),
    /** What returns to Docker Compose. */
    LEAVE_CARRIED_OVER(Category.ADOPTION),
    /** What differs after the return to Docker Compose. */
    LEAVE_DIFFERS(Category.ADOPTION),
    /** Why something cannot return to Docker Compose. */
    LEAVE_UNSUPPORTED(Category.ADOPTION),

    /** The peer sent no code, or one of a newer release. */
    UNKNOWN(Category.UNKNOWN);

    private final Category category;

    FindingCode(Category category) {
        this.category = category;
    }

    public Category category() {
        return category;
    }

    /** Returns the code for the ID of a {@link NodeCondition.Type}, which may come from a newer node. */
    public static FindingCode ofCondition(String typeId) {
        for (NodeCondition.Type type : NodeCondition.Type.values()) {
            if (type.id().equals(typeId)) {
                return of(type);
            }
        }
        return NODE_CONDITION;
    }

    private static FindingCode of(NodeCondition.Type type) {
        return switch (type) {
            case ADDRESS -> NODE_ADDRESS;
            case BACKGROUND_WORK -> NODE_BACKGROUND_WORK;
            case BACKUP -> NODE_BACKUP;
            case CERTIFICATE -> API_CERTIFICATE_EXPIRY;
            case CLOCK_SKEW -> NODE_CLOCK_SKEW;
            case CPU_THROTTLED -> NODE_CPU_THROTTLED;
            case DASHBOARD -> NODE_DASHBOARD;
            case DEVICE_ROUTE -> NODE_DEVICE_ROUTE;
            case DATA_PATH -> NODE_DATA_PATH;
            case DISK_FULL -> NODE_DISK_FULL;
            case DISK_PRESSURE -> NODE_DISK_PRESSURE;
            case DISK_UNWRITABLE -> NODE_DISK_UNWRITABLE;
            case DOCKER_API -> NODE_DOCKER_API;
            case DUPLICATE_IDENTITY -> NODE_DUPLICATE_IDENTITY;
            case EMMC_WEAR -> NODE_EMMC_WEAR;
            case FILE_SYSTEM -> NODE_FILE_SYSTEM;
            case GOSSIP -> NODE_GOSSIP;
            case HOST_DNS -> NODE_HOST_DNS;
            case LAN_DNS -> NODE_LAN_DNS;
            case LOCAL_BACKUP -> NODE_LOCAL_BACKUP;
            case MANAGER_FAILED -> NODE_MANAGER_FAILED;
            case PORT_CONFLICT -> NODE_PORT_CONFLICT;
            case PROXY -> NODE_PROXY;
            case RAID_DEGRADED -> NODE_RAID_DEGRADED;
            case REPAIR_FAILED -> NODE_REPAIR_FAILED;
            case ROUTING -> NODE_ROUTING;
            case RUNTIME_UNAVAILABLE -> NODE_RUNTIME_UNAVAILABLE;
            case REPLACED -> NODE_REPLACED;
            case SHARED_STATE -> NODE_SHARED_STATE;
            case SHARED_VOLUME_ROOT -> NODE_SHARED_VOLUME_ROOT;
            case SUBNET_COLLISION -> NODE_SUBNET_COLLISION;
            case UNDERVOLTAGE -> NODE_UNDERVOLTAGE;
        };
    }
}
