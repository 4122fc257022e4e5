package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.InvalidLabel;
import io.skep.store.ClusterState;
import io.skep.wire.ProjectNames;
import io.skep.wire.ProjectNames.Claim;
import io.skep.wire.ProxySpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Carries who may reach a project's names from one container to the next. Docker Compose asks nobody, so a login stays
 * until a label says {@code none} or an administrator gives it up.
 */
final class ProjectAccess {
    private ProjectAccess() {}

    /** Returns the claims that a project has or has had, the latest first. */
    static Stream<Claim> earlier(ProjectNames names, String project) {
        return Stream.concat(names.getClaimsList().stream(), names.getFormerList().reversed().stream())
                .filter(claim -> claim.getProject().equals(project));
    }

    /** A claim from before images were recorded fits any. */
    static boolean hasImage(Claim claim, String repository) {
        return claim.getImage().isEmpty() || claim.getImage().equals(repository);
    }

    /** Returns the claims of a service's labels, with the restrictions that its project has had. */
    static List<Claim> kept(ClusterState state, ProjectNames before, ProjectService service, List<Claim> wanted) {
        if (wanted.isEmpty()) {
            return wanted;
        }
        List<Claim> earlier = earlier(before, service.project().name()).toList();
        Set<String> decided = decided(service);
        List<Claim> claims = new ArrayList<>();
        for (Claim asked : wanted) {
            Claim claim = asked.toBuilder()
                    .setRule(PublicNames.resolved(
                            state,
                            asked.getRule(),
                            earlier.stream()
                                    .filter(each ->
                                            before.getClaimsList().contains(each) || hasImage(each, asked.getImage()))
                                    .map(Claim::getRule)))
                    .build();
            if (decided.contains(address(claim))) {
                claims.add(claim);
                continue;
            }
            claims.add(predecessor(earlier, claim)
                    .filter(ProjectAccess::hasLogin)
                    .map(former -> withLoginOf(former, claim))
                    .orElse(claim));
            // The requests of a path that has lost its route come here.
            earlier.stream()
                    .filter(former -> hasLogin(former)
                            && wanted.stream().noneMatch(each -> address(each).equals(address(former)))
                            && claims.stream().noneMatch(each -> address(each).equals(address(former)))
                            && serving(wanted, former).equals(Optional.of(asked))
                            && !isClaimedByOther(service, former))
                    .forEach(former -> claims.add(atPathOf(former, withLoginOf(former, claim))));
        }
        return claims;
    }

    private static boolean isClaimedByOther(ProjectService service, Claim former) {
        return ProjectService.of(service.project()).stream()
                .anyMatch(other -> ProxyRules.has(
                        ProxyLabels.parseIfValid(other.spec()),
                        host(former),
                        former.getRule().getPath()));
    }

    /** Returns the addresses for which a label sets a login or says that there is none. */
    private static Set<String> decided(ProjectService service) {
        Set<String> addresses = new HashSet<>();
        ProxyLabels.values(service.spec()).values().stream()
                .filter(values -> values.containsKey(RouteValues.key(SkepLabel.PROXY_LOGIN)))
                .map(values -> RouteParser.parse(new RouteValues(values, InvalidLabel::of)))
                .forEach(rule -> rule.getHostsList().forEach(host -> addresses.add(host + rule.getPath())));
        return addresses;
    }

    /** Returns the claim that got these requests, or else one of the same service under another name. */
    private static Optional<Claim> predecessor(List<Claim> earlier, Claim claim) {
        return serving(earlier, claim)
                .or(() -> earlier.stream()
                        .filter(each -> each.getService().equals(claim.getService())
                                && each.getRule().getPort() == claim.getRule().getPort()
                                && each.getRule()
                                        .getPath()
                                        .equals(claim.getRule().getPath()))
                        .min(Comparator.comparing(ProjectAccess::hasLogin)));
    }

    private static Optional<Claim> serving(List<Claim> claims, Claim wanted) {
        return claims.stream()
                .filter(each -> (address(wanted) + "/").startsWith(address(each) + "/"))
                .max(Comparator.comparingInt(each -> address(each).length()));
    }

    private static Claim withLoginOf(Claim former, Claim claim) {
        Claim.Builder kept = claim.toBuilder().setKeepsLogin(true);
        kept.getRuleBuilder()
                .getOptionsBuilder()
                .setLogin(former.getRule().getOptions().getLogin())
                .clearHttp()
                .clearPassIdentity();
        return kept.build();
    }

    private static Claim atPathOf(Claim former, Claim claim) {
        Claim.Builder moved = claim.toBuilder().clearProbe();
        moved.getRuleBuilder()
                .setPath(former.getRule().getPath())
                .getOptionsBuilder()
                .clearStripPath()
                .clearRedirect();
        return moved.build();
    }

    /** Returns what there is to remember once a node has these claims. */
    static List<Claim> former(ProjectNames before, List<Claim> claims) {
        Map<List<String>, Claim> former = new LinkedHashMap<>();
        Stream.concat(before.getFormerList().stream(), before.getClaimsList().stream())
                .filter(claim -> hasLogin(claim) || claim.getRule().getClients() == ProxySpec.Clients.BY_NAME)
                .forEach(claim -> former.put(
                        List.of(claim.getProject(), address(claim)),
                        claim.toBuilder().clearContainerId().clearProbe().build()));
        former.values()
                .removeIf(claim -> serving(
                                claims.stream()
                                        .filter(each -> each.getProject().equals(claim.getProject()))
                                        .toList(),
                                claim)
                        .isPresent());
        return former.values().stream()
                .skip(Math.max(0, former.size() - ProjectResolver.CLAIMS_MAX))
                .toList();
    }

    /** Returns the names without the memory of a service's logins, which an administrator's command replaces. */
    static ProjectNames withoutLogins(ProjectNames names, String project, String service) {
        ProjectNames.Builder result = names.toBuilder();
        Stream.concat(result.getClaimsBuilderList().stream(), result.getFormerBuilderList().stream())
                .filter(claim ->
                        claim.getProject().equals(project) && claim.getService().equals(service))
                .forEach(claim -> claim.getRuleBuilder().getOptionsBuilder().clearLogin());
        return result.build();
    }

    private static boolean hasLogin(Claim claim) {
        return claim.getRule().getOptions().hasLogin();
    }

    private static String host(Claim claim) {
        return claim.getRule().getHosts(0);
    }

    private static String address(Claim claim) {
        return host(claim) + claim.getRule().getPath();
    }
}
