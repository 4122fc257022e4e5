package io.skep.api.auth;

import io.skep.wire.AccessRule.Role;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/**
 * The permission that each endpoint requires. An endpoint that is not listed requires the admin role.
 *
 * <p>This is only the first check. Objects are authorized separately: reads are filtered ({@link AuthorizedCluster}),
 * commands are checked on the receiving manager and on the leader, and containers are authorized through their tasks
 * ({@link AuthorizationFilter}).
 */
public final class RoutePermissions {
    /** The permission required to call an endpoint. */
    enum Permission {
        /** No permission, because clients negotiate the API version before any other request. */
        NONE(Role.NONE),
        /** Read access to cluster objects. */
        VIEW(Role.VIEWER),
        /** Write access to cluster objects. */
        OPERATE(Role.OPERATOR),
        /** Access to the processes and files of a container that has no privileges beyond its stack. */
        EXEC(Role.OPERATOR),
        ADMINISTER(Role.ADMIN);

        private final Role role;

        Permission(Role role) {
            this.role = role;
        }

        Role role() {
            return role;
        }
    }

    private static final Map<String, Permission> TABLE = new LinkedHashMap<>();

    static {
        put(Permission.NONE, "GET /_ping", "HEAD /_ping", "GET /skep/features");
        put(
                Permission.VIEW,
                "GET /version",
                "GET /info",
                "GET /events",
                "GET /plugins",
                "GET /nodes",
                "GET /nodes/{id}",
                "GET /services",
                "GET /services/{id}",
                "GET /services/{id}/logs",
                "GET /tasks",
                "GET /tasks/{id}",
                "GET /tasks/{id}/logs",
                "GET /secrets",
                "GET /secrets/{id}",
                "GET /configs",
                "GET /configs/{id}",
                "GET /networks",
                "GET /networks/{id...}",
                "GET /containers/json",
                "GET /containers/{id}/json",
                "GET /containers/{id}/logs",
                "GET /containers/{id}/stats",
                "POST /containers/{id}/wait",
                "GET /skep/access/self",
                "GET /skep/conditions",
                "GET /skep/followed-stacks",
                "GET /skep/followed-stacks/{name}",
                "GET /skep/secrets/{name}/versions",
                "GET /skep/configs/{name}/versions",
                "GET /skep/status",
                "GET /skep/verdicts",
                "GET /skep/proxy",
                "GET /skep/proxy/ca",
                "GET /skep/declared-settings",
                "GET /skep/updates",
                "GET /skep/usage",
                "GET /skep/usage/history",
                "GET /skep/availability",
                "GET /skep/apps",
                "GET /skep/projects",
                "GET /skep/acknowledgements",
                "GET /skep/jobs",
                "GET /skep/jobs/{id}",
                "GET /skep/logs/{names}",
                "GET /skep/failures/{id}",
                "GET /skep/stack-updates",
                "GET /skep/stack-updates/{id}",
                "GET /skep/stacks/{name}/progress",
                "GET /skep/stacks/{name}/history",
                "GET /skep/stacks/{name}/images",
                "GET /skep/data",
                "GET /skep/removed-stacks",
                "GET /skep/volume-policy",
                "GET /skep/volumes",
                "GET /skep/volumes/{name}",
                "GET /skep/volumes/{name}/move",
                "GET /skep/volumes/{name}/replication",
                "GET /skep/why/{name...}");
        put(
                Permission.OPERATE,
                "POST /skep/stacks/check",
                "POST /skep/acknowledgements",
                "POST /skep/acknowledgements/remove",
                // Their endpoints check the stack.
                "POST /skep/files/missing",
                "PUT /skep/files/parts/{digest}",
                "PUT /skep/files/trees/{digest}",
                "GET /skep/files/trees/{digest}",
                "HEAD /skep/files/trees/{digest}",
                "POST /skep/volumes/{name}/files/compare",
                "GET /skep/data/project-node",
                "GET /skep/volumes/{name}/snapshots",
                "POST /services/create",
                "POST /services/{id}/update",
                "DELETE /services/{id}",
                "POST /skep/services/{id}/start",
                "POST /skep/services/{id}/stop",
                "POST /skep/services/{id}/restart",
                "POST /skep/services/{id}/down",
                "POST /skep/services/{id}/create",
                "POST /skep/service-changes",
                "GET /skep/services/{id}/name-change",
                "POST /skep/jobs/{id}/run",
                "POST /skep/updates/check",
                "POST /skep/updates/{id}/run",
                "PUT /skep/followed-stacks/{name}",
                "DELETE /skep/followed-stacks/{name}",
                "POST /skep/followed-stacks/{name}/sync",
                "POST /skep/age-recipient",
                "GET /skep/stacks/{name}/source",
                "PUT /skep/stacks/{name}/source",
                "POST /skep/stacks/{name}/updates",
                "POST /skep/stacks/{name}/rollback",
                "POST /skep/stacks/{name}/rollbacks",
                "GET /skep/stacks/{name}/rollbacks/preview",
                "POST /skep/stacks/{name}/cancel",
                "POST /secrets/create",
                "POST /secrets/{id}/update",
                "DELETE /secrets/{id}",
                "POST /configs/create",
                "POST /configs/{id}/update",
                "DELETE /configs/{id}",
                "POST /skep/secrets/{name}/rotate",
                "POST /skep/configs/{name}/rotate",
                "POST /networks/create",
                "DELETE /networks/{id...}",
                "POST /containers/{id}/start",
                "POST /containers/{id}/stop",
                "POST /containers/{id}/restart",
                "POST /containers/{id}/kill",
                "POST /containers/{id}/pause",
                "POST /containers/{id}/unpause",
                "POST /containers/{id}/resize",
                // "docker stack deploy" resolves service images with these. Any node would pull them for an operator
                // anyway.
                "GET /distribution/{name...}/json",
                "GET /skep/image-volumes/{name...}",
                "POST /skep/image-pulls/{name...}",
                "POST /skep/stacks/{name}/images/lookup",
                "POST /auth",
                // The registry endpoints check repository ownership themselves.
                "GET /skep/registry",
                "POST /skep/registry",
                "GET /v2/",
                "GET /v2/_catalog",
                "GET /v2/{name...}/tags/list",
                "GET /v2/{name...}/referrers/{digest}",
                "GET /v2/{name...}/manifests/{reference}",
                "HEAD /v2/{name...}/manifests/{reference}",
                "PUT /v2/{name...}/manifests/{reference}",
                "DELETE /v2/{name...}/manifests/{reference}",
                "GET /v2/{name...}/blobs/{digest}",
                "HEAD /v2/{name...}/blobs/{digest}",
                "DELETE /v2/{name...}/blobs/{digest}",
                "POST /v2/{name...}/blobs/uploads/",
                "PATCH /v2/{name...}/blobs/uploads/{id}",
                "PUT /v2/{name...}/blobs/uploads/{id}",
                "GET /v2/{name...}/blobs/uploads/{id}",
                "DELETE /v2/{name...}/blobs/uploads/{id}");
        put(
                Permission.EXEC,
                "GET /containers/{id}/top",
                "GET /containers/{id}/changes",
                "GET /containers/{id}/export",
                "HEAD /containers/{id}/archive",
                "GET /containers/{id}/archive",
                "PUT /containers/{id}/archive",
                "GET /skep/volumes/{name}/files",
                "GET /skep/volumes/{name}/files/content",
                "POST /skep/volumes/{name}/files/restore",
                "POST /containers/{id}/attach",
                "GET /containers/{id}/attach/ws",
                "POST /containers/{id}/exec",
                "POST /containers/{id}/forward",
                "POST /skep/services/{id}/run",
                "POST /exec/{id}/kill",
                "POST /exec/{id}/start",
                "POST /exec/{id}/resize",
                "GET /exec/{id}/json");
        put(
                Permission.ADMINISTER,
                "GET /skep/access",
                "POST /skep/access",
                "POST /skep/access/check",
                "GET /skep/access/log",
                "GET /skep/users",
                "POST /skep/users",
                "GET /skep/people",
                "POST /skep/users/{name}/role",
                "POST /skep/credentials/{id}/name",
                "POST /skep/users/{name}/tokens",
                "DELETE /skep/users/{name}",
                "GET /skep/dashboard",
                "POST /skep/dashboard",
                "DELETE /skep/dashboard",
                "POST /skep/dashboard/logins",
                "DELETE /skep/dashboard/logins/{name}",
                "GET /skep/daemon-log",
                "GET /skep/pending/{setting}",
                "POST /skep/backup/state",
                "GET /skep/backup/files",
                "POST /skep/restore",
                "GET /skep/backup",
                "POST /skep/backup",
                "POST /skep/backup/run",
                "POST /skep/backup/accept",
                "POST /skep/backup/cancel",
                "POST /skep/backup/check",
                "GET /skep/backup/snapshots",
                "POST /skep/backup/fetch",
                "POST /skep/backup/images/restore",
                "POST /skep/backup/apps/restore",
                "DELETE /skep/backup/holds/{name}",
                "POST /skep/backup/drill",
                "POST /skep/backup/directories/{name}/restore",
                "POST /skep/registry/restore",
                "POST /skep/files/restore",
                "GET /skep/volumes/{name}/restore",
                "POST /skep/volumes/{name}/restore",
                "GET /skep/network/check",
                "POST /skep/network/rotate-keys",
                "POST /skep/volume-policy",
                "PUT /skep/updates/defaults",
                "GET /skep/owner-files",
                "POST /skep/owner-files",
                "GET /skep/address",
                "POST /skep/address",
                "DELETE /skep/address",
                "GET /skep/notifications",
                "PUT /skep/notifications/{name}",
                "DELETE /skep/notifications/{name}",
                "POST /skep/notifications/{name}/test",
                "POST /skep/proxy",
                "DELETE /skep/proxy",
                "POST /skep/proxy/routes",
                "DELETE /skep/proxy/routes",
                "GET /skep/proxy/acme",
                "POST /skep/proxy/acme",
                "DELETE /skep/proxy/acme",
                "POST /skep/proxy/retry",
                "GET /skep/rebalance",
                "POST /skep/rebalance",
                "DELETE /skep/rebalance",
                "GET /skep/rebalance/plan",
                "GET /skep/node-policy",
                "POST /skep/node-policy",
                "GET /skep/nodes/{id}/drain",
                "POST /skep/nodes/{id}/projects/{name}/start",
                "POST /skep/nodes/{id}/projects/{name}/stop",
                "POST /skep/nodes/{id}/projects/{name}/restart",
                "GET /skep/nodes/{id}/projects/{name}/services/{service}/names",
                "POST /skep/nodes/{id}/projects/{name}/services/{service}/names",
                "DELETE /skep/nodes/{id}/projects/{name}/services/{service}/names",
                "GET /skep/loss-preview",
                "GET /skep/stacks/{name}/protection",
                "POST /skep/stacks/{name}/protection",
                "DELETE /skep/stacks/{name}/protection",
                "POST /skep/stacks/{name}/protection/conversions",
                "POST /skep/stacks/{name}/failover",
                "POST /skep/stacks/{name}/failback",
                "POST /skep/volumes/{name}/replication/periodic",
                "POST /skep/volumes/{name}/replication/passes",
                "DELETE /skep/volumes/{name}/replication/kept",
                "POST /skep/volumes/{name}/replication",
                "DELETE /skep/volumes/{name}/replication",
                "DELETE /skep/volumes/{name}",
                "POST /skep/volumes/{name}/adopt",
                "POST /skep/volumes/{name}/repair",
                "GET /skep/volumes/{name}/repair",
                "POST /skep/volumes/{name}/import",
                "POST /skep/volumes/{name}/import/commit",
                "POST /skep/volumes/{name}/export",
                "POST /skep/volumes/{name}/move",
                "DELETE /skep/volumes/{name}/move",
                "POST /skep/volumes/{name}/release",
                "GET /skep/volumes/{name}/rename",
                "POST /skep/volumes/{name}/rename",
                "POST /skep/volumes/{name}/set-aside",
                "POST /skep/data/release",
                "DELETE /skep/data",
                "GET /system/df",
                "GET /swarm",
                "POST /swarm/init",
                "POST /swarm/join",
                "POST /swarm/leave",
                "POST /swarm/update",
                "GET /swarm/unlockkey",
                "POST /swarm/unlock",
                "DELETE /nodes/{id}",
                "POST /nodes/{id}/update",
                "POST /networks/prune",
                "POST /networks/{id...}/connect",
                "POST /networks/{id...}/disconnect",
                "POST /containers/create",
                "POST /skep/imports/containers/{id}",
                "POST /skep/imports/networks/{id}",
                "POST /containers/prune",
                "POST /containers/{id}/rename",
                "POST /containers/{id}/update",
                "DELETE /containers/{id...}",
                "GET /volumes",
                "POST /volumes/create",
                "POST /volumes/prune",
                "GET /volumes/{name...}",
                "PUT /volumes/{name...}",
                "DELETE /volumes/{name...}",
                "GET /images/json",
                "POST /images/create",
                "GET /images/get",
                "GET /images/search",
                "POST /images/load",
                "POST /images/prune",
                "POST /skep/images/prune",
                "GET /images/{name...}/json",
                "GET /images/{name...}/history",
                "GET /images/{name...}/attestations",
                "GET /images/{name...}/get",
                "POST /images/{name...}/push",
                "POST /images/{name...}/tag",
                "DELETE /images/{name...}",
                "POST /commit",
                "POST /build",
                "POST /build/prune",
                "POST /skep/build",
                "POST /grpc",
                "POST /session",
                "GET /containers/{id}/checkpoints",
                "POST /containers/{id}/checkpoints",
                "DELETE /containers/{id}/checkpoints/{checkpoint}",
                "POST /build/cancel",
                "GET /plugins/privileges",
                "POST /plugins/pull",
                "POST /plugins/create",
                "GET /plugins/{name...}/json",
                "DELETE /plugins/{name...}",
                "POST /plugins/{name...}/enable",
                "POST /plugins/{name...}/disable",
                "POST /plugins/{name...}/upgrade",
                "POST /plugins/{name...}/push",
                "POST /plugins/{name...}/set");
    }

    private RoutePermissions() {}

    private static void put(Permission need, String... routes) {
        for (String route : routes) {
            if (TABLE.put(route, need) != null) {
                throw new IllegalStateException("duplicate route " + route);
            }
        }
    }

    /** Returns the permission that a route, such as {@code GET /services/{id}}, requires. */
    static Permission required(String route) {
        return TABLE.getOrDefault(route, Permission.ADMINISTER);
    }

    public static Role role(String route) {
        return required(route).role();
    }

    public static Set<String> routes() {
        return Set.copyOf(TABLE.keySet());
    }

    static Map<String, Permission> table() {
        return Map.copyOf(TABLE);
    }
}
