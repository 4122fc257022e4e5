package io.skep.api.auth;

import io.skep.api.http.Router;
import io.skep.api.json.RoleJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.access.AccessChange;
import io.skep.apitypes.access.AccessCheckRequest;
import io.skep.apitypes.access.AccessDecision;
import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.AccessSettings;
import io.skep.apitypes.access.AuditEntries;
import io.skep.apitypes.access.CertificateRevocation;
import io.skep.apitypes.access.RoleGrant;
import io.skep.control.access.CallerPermissions;
import io.skep.operations.ClusterProvider;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.UpdateAccess;
import java.io.IOException;
import java.util.Objects;

/** {@code /skep/access}: manages access control rules and reads the audit log. A Skep extension. */
public final class AccessEndpoints {
    private static final int LINES_MAX = 10_000;

    private final ClusterProvider clusterProvider;
    private final AuditLog audit;

    public AccessEndpoints(ClusterProvider clusterProvider, AuditLog audit) {
        this.clusterProvider = clusterProvider;
        this.audit = audit;
    }

    public void addTo(Router router) {
        router.add(AccessRoutes.LIST, _ -> list());
        router.add(AccessRoutes.CHANGE, call -> change(call.body()));
        router.add(AccessRoutes.CHECK, call -> check(call.body()));
        router.add(AccessRoutes.LOG, call -> log(call.query()));
    }

    /** Returns the last entries of this node's audit log. */
    private AuditEntries log(AuditEntries.Query query) throws IOException {
        int lines;
        try {
            lines = Integer.parseInt(query.tail().isEmpty() ? "100" : query.tail());
        } catch (NumberFormatException e) {
            lines = 0;
        }
        if (lines < 1 || lines > LINES_MAX) {
            throw new ApiException(
                    400, "invalid tail \"" + query.tail() + "\": expected a number from 1 to " + LINES_MAX);
        }
        String user = query.user();
        return new AuditEntries(audit.tail(lines, entry -> user.isEmpty() || user.equals(entry.user())));
    }

    private AccessSettings list() {
        Access access = CallerPermissions.access(clusterProvider.cluster().read());
        return new AccessSettings(
                access.getEnabled(),
                access.getRulesList().stream().map(RoleJson::write).toList(),
                access.getRevokedList().stream()
                        .map(each -> new CertificateRevocation(each.getFingerprint(), each.getName()))
                        .toList());
    }

    private None change(AccessChange in) {
        UpdateAccess.Builder change = UpdateAccess.newBuilder();
        int asked = 0;
        if (in.enabled() != null) {
            change.setEnabled(in.enabled());
            asked++;
        }
        if (in.grant() != null) {
            change.setGrant(rule(in.grant()));
            asked++;
        }
        if (in.revoke() != null) {
            change.setRevoke(in.revoke());
            asked++;
        }
        if (in.revokeCertificate() != null) {
            CertificateRevocation certificate = in.revokeCertificate();
            change.setRevokeCertificate(RevokedCertificate.newBuilder()
                    .setFingerprint(certificate.fingerprint())
                    .setName(certificate.name()));
            asked++;
        }
        if (asked != 1) {
            throw new ApiException(400, "expected exactly one of Enabled, Grant, Revoke and RevokeCertificate");
        }
        clusterProvider.execute(command -> command.setUpdateAccess(change));
        return None.NONE;
    }

    private static AccessRule rule(RoleGrant in) {
        return AccessRule.newBuilder()
                .setSubject(in.subject())
                .setRole(RoleJson.read(in.role()))
                .addAllStacks(in.stacks())
                .addAllLabels(in.labels())
                .addAllNodes(in.nodes())
                .addAllAllowed(in.allowed())
                .build();
    }

    private AccessDecision check(AccessCheckRequest in) {
        ApiCaller caller = ApiCaller.newBuilder()
                .setName(in.name())
                .addAllGroups(in.groups())
                .build();
        AccessCheck.Decision answer = new AccessCheck(clusterProvider.cluster().read(), caller, in.words()).decide();
        AccessRule rule = answer.rule();
        return new AccessDecision(
                answer.denialReason() == null,
                Objects.requireNonNullElse(answer.denialReason(), ""),
                rule == null ? null : RoleJson.write(rule));
    }
}
