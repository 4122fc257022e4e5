package io.skep.api.auth;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.EnumNames;
import io.skep.api.json.RoleJson;
import io.skep.control.access.CallerPermissions;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.RevokedCertificate;
import io.skep.wire.UpdateAccess;
import java.io.IOException;
import java.util.List;
import java.util.Map;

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
        router.add("GET", "/skep/access", this::list);
        router.add("POST", "/skep/access", this::change);
        router.add("POST", "/skep/access/check", this::check);
        router.add("GET", "/skep/access/log", this::log);
    }

    /** Returns the last entries of this node's audit log. */
    private Reply log(Call call) throws IOException {
        int lines;
        try {
            lines = Integer.parseInt(call.query("tail").isEmpty() ? "100" : call.query("tail"));
        } catch (NumberFormatException e) {
            lines = 0;
        }
        if (lines < 1 || lines > LINES_MAX) {
            throw new ApiException(
                    400, "invalid tail \"" + call.query("tail") + "\": expected a number from 1 to " + LINES_MAX);
        }
        String user = call.query("user");
        List<Map<?, ?>> entries = audit.tail(lines, entry -> user.isEmpty() || user.equals(entry.get("user")));
        return Reply.json(JsonOut.object(out -> out.tree("Entries", entries)));
    }

    private Reply list(Call call) {
        Access access = CallerPermissions.access(clusterProvider.cluster().read());
        return Reply.json(JsonOut.object(out -> {
            out.flag("Enabled", access.getEnabled());
            out.array("Rules", access.getRulesList(), AccessEndpoints::write);
            out.array("Revoked", access.getRevokedList(), (item, certificate) -> {
                item.text("Fingerprint", certificate.getFingerprint());
                item.text("Name", certificate.getName());
            });
        }));
    }

    private static void write(JsonOut out, AccessRule rule) {
        out.text("Subject", rule.getSubject());
        out.text("Role", EnumNames.lower(rule.getRole()));
        out.texts("Stacks", rule.getStacksList());
        out.texts("Labels", rule.getLabelsList());
        out.texts("Nodes", rule.getNodesList());
        out.texts("Allowed", rule.getAllowedList());
    }

    private Reply change(Call call) {
        JsonIn in = call.json();
        UpdateAccess.Builder change = UpdateAccess.newBuilder();
        int asked = 0;
        if (in.has("Enabled")) {
            change.setEnabled(in.flag("Enabled"));
            asked++;
        }
        if (in.has("Grant")) {
            change.setGrant(rule(in.object("Grant")));
            asked++;
        }
        if (in.has("Revoke")) {
            change.setRevoke(in.text("Revoke"));
            asked++;
        }
        if (in.has("RevokeCertificate")) {
            JsonIn certificate = in.object("RevokeCertificate");
            change.setRevokeCertificate(RevokedCertificate.newBuilder()
                    .setFingerprint(certificate.text("Fingerprint"))
                    .setName(certificate.text("Name")));
            asked++;
        }
        if (asked != 1) {
            throw new ApiException(400, "expected exactly one of Enabled, Grant, Revoke and RevokeCertificate");
        }
        clusterProvider.execute(command -> command.setUpdateAccess(change));
        return Reply.json(JsonOut.object(_ -> {}));
    }

    private static AccessRule rule(JsonIn in) {
        return AccessRule.newBuilder()
                .setSubject(in.text("Subject"))
                .setRole(RoleJson.read(in.text("Role")))
                .addAllStacks(in.texts("Stacks"))
                .addAllLabels(in.texts("Labels"))
                .addAllNodes(in.texts("Nodes"))
                .addAllAllowed(in.texts("Allowed"))
                .build();
    }

    private Reply check(Call call) {
        JsonIn in = call.json();
        ApiCaller caller = ApiCaller.newBuilder()
                .setName(in.text("Name"))
                .addAllGroups(in.texts("Groups"))
                .build();
        AccessCheck.Decision answer =
                new AccessCheck(clusterProvider.cluster().read(), caller, in.texts("Words")).decide();
        return Reply.json(JsonOut.object(out -> {
            out.flag("Allowed", answer.denialReason() == null);
            out.text("Reason", answer.denialReason() == null ? "" : answer.denialReason());
            AccessRule rule = answer.rule();
            if (rule != null) {
                out.object("Rule", part -> write(part, rule));
            }
        }));
    }
}
