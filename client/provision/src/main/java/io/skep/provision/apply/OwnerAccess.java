package io.skep.provision.apply;

import io.skep.apitypes.access.AccessChange;
import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.AccessSettings;
import io.skep.apitypes.access.RoleGrant;
import io.skep.certs.api.ClientIdentity;
import io.skep.http.ApiClient;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.HostStep;
import java.io.IOException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Keeps the owner's certificate, which the cluster's docker contexts use, working under access control. */
public final class OwnerAccess {
    static final String FIX = "run \"skep certs renew " + ClusterCertificates.OWNER + " --new-keys\", and apply again";

    private OwnerAccess() {}

    /**
     * Adds the owner's role to a plan if it is missing, and a warning if the owner's certificate is revoked.
     *
     * @param manager null if no manager has a leader
     */
    static ClusterPlan extend(ClusterPlan plan, @Nullable ApiClient manager, List<X509Certificate> ownerChain)
            throws IOException {
        if (manager == null && plan.with(HostStep.INIT).isEmpty()) {
            return plan;
        }
        AccessSettings access = manager == null
                ? new AccessSettings(false, List.of(), List.of())
                : manager.call(AccessRoutes.LIST.at());
        Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);
        steps.putAll(plan.steps());
        if (!hasRole(access)) {
            steps.put(
                    ClusterStep.OWNER_ROLE,
                    "grant the admin role to " + ClusterCertificates.OWNER + ", the user of the docker contexts"
                            + (access.enabled() ? ", which access control now denies" : ""));
        }
        List<String> warnings = new ArrayList<>(plan.warnings());
        String fingerprint = ownerChain.isEmpty() ? "" : ClientIdentity.fingerprint(ownerChain.getFirst());
        if (access.revoked().stream().anyMatch(each -> each.fingerprint().equals(fingerprint))) {
            warnings.add("the certificate of the docker contexts is revoked; " + FIX);
        }
        return new ClusterPlan(
                plan.hosts(),
                plan.failed(),
                plan.problems(),
                warnings,
                steps,
                plan.removals(),
                plan.addressPool(),
                plan.contexts());
    }

    /** Grants the admin role to the owner. Returns false if the owner has it already. */
    public static boolean grant(ApiClient manager) throws IOException {
        if (hasRole(manager.call(AccessRoutes.LIST.at()))) {
            return false;
        }
        manager.call(AccessRoutes.CHANGE
                .at()
                .withBody(AccessChange.granting(RoleGrant.forStacks(ClusterCertificates.OWNER, "admin", List.of()))));
        return true;
    }

    private static boolean hasRole(AccessSettings access) {
        return access.rules().stream()
                .anyMatch(rule -> rule.subject().equals(ClusterCertificates.OWNER)
                        && rule.role().equals("admin"));
    }
}
