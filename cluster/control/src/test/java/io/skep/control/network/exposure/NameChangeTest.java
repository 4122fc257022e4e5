package io.skep.control.network.exposure;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.proxy.NamePreview.Query;
import io.skep.control.network.proxy.ProxyLabels;
import java.util.List;
import org.junit.jupiter.api.Test;

class NameChangeTest {
    private final RoutedStack stack = new RoutedStack();

    @Test
    void aLoginClosesOnlyThePortsThatBypassIt() {
        stack.deploy("app:1", "8080:80 2222:22 127.0.0.1:8081:80");
        change(new Query("A.home", "", false, "80", "", "all", "none"));
        assertThat(stack.exposure())
                .isEqualTo("a.home: all users on the LAN; port 2222/tcp: anyone who can reach a node");
        assertThat(ProxyLabels.of(stack.web().getSpec())).hasSize(3);

        remove("a.home");
        assertThat(ProxyLabels.of(stack.web().getSpec())).isEmpty();
    }

    @Test
    void theOnlyPublishedPortIsTheDefault() {
        stack.deploy("app:1", "8080:81");
        login("a.home", "all");
        assertThat(stack.web().getSpec().getTask().getProxyPort()).isEqualTo(81);
    }

    @Test
    void aFurtherNameGetsTheRestrictedPaths() {
        stack.deploy("app:1", "host=a.home admin.path=/admin admin.login=all");
        assertThat(login("b.home", "none")).isEmpty();
        assertThat(stack.exposure()).contains("b.home/admin: all users", "b.home: anyone");
    }

    @Test
    void aLoginCoversTheInheritingPathsOfOnlyItsName() {
        stack.deploy("app:1", "host=a.home,b.home push.path=/push push.port=81 hook.path=/hook hook.login=none");
        login("b.home", "all");
        assertThat(stack.exposure().replace(" on the LAN", "").split("; ", -1))
                .containsExactlyInAnyOrder(
                        "a.home: anyone",
                        "a.home/push: anyone",
                        "a.home/hook: anyone",
                        "b.home: all users",
                        "b.home/push: all users",
                        "b.home/hook: anyone");
    }

    @Test
    void theOtherNamesKeepWhatTheyInherited() {
        stack.deploy("app:1", "host=a.home login=all b.host=b.home b.login=none b.port=81 c.host=c.home");
        assertThat(remove("a.home")).isEmpty();
        assertThat(stack.exposure()).isEqualTo("b.home: anyone on the LAN; c.home: all users on the LAN");
        remove("b.home");
        assertThat(stack.web().getSpec().getTask().getProxyPort()).isEqualTo(80);
        assertThat(login("c.home", "none")).singleElement().asString().contains("https://c.home opens to anyone");
    }

    @Test
    void rejectsAListAndAnAbsentName() {
        stack.deploy("app:1", "host=a.home");
        assertThatThrownBy(() -> login("b.home,c.home", "all")).hasMessageContaining("invalid name");
        assertThatThrownBy(() -> remove("b.home")).hasMessageContaining("does not have the name b.home");
    }

    private List<String> login(String host, String users) {
        return change(new Query(host, "", false, "", "", users, ""));
    }

    private List<String> remove(String host) {
        return change(new Query(host, "", true, "", "", "", ""));
    }

    private List<String> change(Query query) {
        return stack.update(NameChange.of(stack.web().getSpec(), query).spec().toBuilder());
    }
}
