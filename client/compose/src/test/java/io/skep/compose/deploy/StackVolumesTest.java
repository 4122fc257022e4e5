package io.skep.compose.deploy;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.yaml.YamlException;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class StackVolumesTest {
    private static final String TIME = "20270104T031502Z";
    private static final String ON_OAK = "Copies: [{NodeID: oak, Status: unpinned}]";

    private final CannedDaemon daemon = new CannedDaemon();
    private final StackApi api = new StackApi(daemon);

    StackVolumesTest() throws YamlException {
        daemon.respond("/services", "[]");
        daemon.respond("/skep/data", "{Mounts: []}");
    }

    @Test
    void deletesWhatTheStackHasCreatedAndNothingThatOnlyLooksLikeIt() throws Exception {
        services(service("shop", "db", mount("shop_data", "shop"), mount("shop_photos", "")));
        volumes(
                pinned("shop_data", "shop"),
                "{Name: shop_data.failed-" + TIME + ", Stack: '', " + ON_OAK + "}",
                "{Name: shop_db.1.anonymous-cache, Stack: '', Labels: {}, Services: [shop_db]}",
                pinned("shop_eu_data", "shop_eu"),
                "{Name: shop_eu_data.replaced-" + TIME + ", Stack: '', " + ON_OAK + "}",
                "{Name: shop_manual, Stack: '', " + ON_OAK + "}",
                pinned("shop_old", "shop"),
                pinned("shop_photos", "shop"));

        StackVolumes found = find("shop");
        assertThat(daemon.changes()).isEmpty();
        found.delete(_ -> {});

        assertThat(found.kept()).containsExactly(entry("shop_photos", "it is external"));
        assertThat(daemon.changes())
                .containsExactly(
                        "DELETE /skep/volumes/shop_old",
                        "DELETE /skep/volumes/shop_db.1.anonymous-cache",
                        "DELETE /skep/volumes/shop_data.failed-" + TIME + "?node=oak",
                        "DELETE /skep/volumes/shop_data.failed-" + TIME,
                        "DELETE /skep/volumes/shop_data");
    }

    @Test
    void keepsWhatAnotherStackUsesUnlessThatIsRemovedToo() throws Exception {
        services(
                service("shop", "db", mount("shop_data", "shop"), mount("wiki_data", "shop")),
                service("blog", "web", mount("shop_data", "")));
        memory(use("news", "shop_files", "volume"));
        volumes(pinned("shop_data", "shop"), pinned("shop_files", "shop"), pinned("wiki_data", "wiki"));

        assertThat(find("shop").deleted()).isEmpty();
        assertThat(find("shop").kept())
                .containsExactly(
                        entry("shop_data", "service blog_web uses it"),
                        entry("shop_files", "stack news has its data there"),
                        entry("wiki_data", "it belongs to stack wiki"));
        assertThat(find("shop", "blog").deleted()).map(volume -> volume.name()).containsExactly("shop_data");
    }

    @Test
    void findsTheDataOfARemovedStack() throws Exception {
        memory(
                use("shop", "shop_db.1.anonymous-data", "volume"),
                use("shop", "shop_photos", "volume"),
                use("shop", "shop_lost", "volume"),
                use("shop", "/srv/shop", "bind"));
        volumes(
                pinned("shop_db.1.anonymous-data", ""),
                "{Name: shop_media, Stack: shop, Kind: shared}",
                pinned("shop_photos", ""));

        StackVolumes found = find("shop", "typo");
        found.delete(_ -> {});

        assertThat(found.hasData("shop")).isTrue();
        assertThat(found.hasData("typo")).isFalse();
        assertThat(found.kept())
                .containsExactly(
                        entry("/srv/shop", "Skep deletes no host path"),
                        entry("shop_media", "Skep deletes no data of a shared volume"),
                        entry("shop_photos", "it is external"));
        assertThat(daemon.changes())
                .containsExactly("DELETE /skep/volumes/shop_db.1.anonymous-data", "DELETE /skep/volumes/shop_lost");
    }

    @Test
    void deletesTheRestAndNamesWhatANodeThatIsDownHas() throws Exception {
        memory(use("shop", "shop_cache", "volume"));
        volumes(
                pinned("shop_a", "shop"),
                pinned("shop_b", "shop"),
                "{Name: shop_cache, Copies: [{NodeID: elm, Status: unpinned}]}");
        daemon.respondInTurn("/skep/volumes/shop_b", CannedDaemon.response(409, "{message: node elm is down}"));

        assertThatThrownBy(() -> find("shop").delete(_ -> {}))
                .hasMessage("failed to delete all volumes: node elm is down; volume shop_cache is left, because its"
                        + " node cannot be asked whether it is external. Repeat the command once that is resolved, or"
                        + " run: skep volume rm --force NAME");
        assertThat(daemon.changes()).containsExactly("DELETE /skep/volumes/shop_b", "DELETE /skep/volumes/shop_a");
    }

    @Test
    void keepsTheWayToReplacedDataThatCannotBeDeleted() throws Exception {
        String replaced = "shop_data.replaced-" + TIME;
        volumes(pinned("shop_data", "shop"), "{Name: " + replaced + ", Stack: '', " + ON_OAK + "}");
        daemon.respondInTurn("/skep/volumes/" + replaced, CannedDaemon.response(409, "{message: in use}"));

        assertThatThrownBy(() -> find("shop").delete(_ -> {}))
                .hasMessageContaining("in use; volume shop_data is left until its old data can be deleted");
        assertThat(daemon.changes()).containsExactly("DELETE /skep/volumes/" + replaced + "?node=oak");
    }

    private StackVolumes find(String... stacks) throws IOException {
        return StackVolumes.find(api, List.of(stacks));
    }

    private void services(String... services) throws YamlException {
        daemon.respond("/services", List.of(services).toString());
    }

    private void memory(String... mounts) throws YamlException {
        daemon.respond("/skep/data", "{Mounts: " + List.of(mounts) + "}");
    }

    private void volumes(String... volumes) throws YamlException {
        daemon.respond("/skep/volumes", "{Volumes: " + List.of(volumes) + "}");
    }

    private static String service(String stack, String key, String... mounts) {
        return "{Spec: {Name: %s_%s, Labels: {com.docker.stack.namespace: %s}, TaskTemplate: {ContainerSpec: {Mounts: %s}}}}"
                .formatted(stack, key, stack, List.of(mounts));
    }

    private static String mount(String source, String stack) {
        return "{Type: volume, Source: %s, VolumeOptions: {Labels: {com.docker.stack.namespace: '%s'}}}"
                .formatted(source, stack);
    }

    private static String use(String stack, String source, String type) {
        return "{Stack: %s, Service: %s_db, Source: %s, Type: %s, Status: current}"
                .formatted(stack, stack, source, type);
    }

    private static String pinned(String name, String stack) {
        return "{Name: %s, Kind: pinned, Stack: '%s', Copies: [{NodeID: oak, Status: current}]}".formatted(name, stack);
    }
}
