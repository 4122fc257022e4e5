package io.skep.e2e.dashboard;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Checks a page with axe-core and for content that is cut off: at desktop size in light, and at phone size in dark.
 * With the property {@code skep.screenshots}, it checks all four combinations and saves screenshots in that directory.
 */
final class PageAudit {
    private static final Path AXE =
            Path.of(System.getProperty("skep.home"), "testing/lint/node_modules/axe-core/axe.min.js");

    private static final String CHECK = """
            const { violations } = await axe.run({ preload: false, resultTypes: ['violations'] });
            const overflowing = [document.documentElement, ...document.querySelectorAll('dialog, .card, .table, .node-card, .tile')]
              .filter((element) => element.scrollWidth > element.clientWidth + 1);
            return [
              ...violations.map(({ id, nodes: [node] }) => `${id}: ${node.html} ${node.failureSummary}`),
              ...overflowing.map((element) => `too wide: ${element.tagName} ${element.innerText.slice(0, 60)}`),
            ];
            """;

    private record Screen(String name, int width, int height) {}

    private static final Screen DESKTOP = new Screen("desktop", 1440, 900);
    private static final Screen PHONE = new Screen("phone", 390, 844);

    private final Browser browser;
    private final String axe;
    private final @Nullable Path screenshots;
    private final List<String> problems = new ArrayList<>();

    PageAudit(Browser browser) throws IOException {
        this.browser = browser;
        this.axe = Files.readString(AXE);
        String directory = System.getProperty("skep.screenshots");
        this.screenshots = directory == null ? null : Files.createDirectories(Path.of(directory));
    }

    /** Checks what the browser shows now. */
    void check(String page) {
        if (Boolean.FALSE.equals(browser.run("return 'axe' in window"))) {
            browser.run(axe);
        }
        if (screenshots != null) {
            check(page, DESKTOP, "dark");
            check(page, PHONE, "light");
        }
        check(page, PHONE, "dark");
        check(page, DESKTOP, "light");
    }

    private void check(String page, Screen screen, String colorScheme) {
        String name = page + "-" + screen.name() + "-" + colorScheme;
        browser.emulate(screen.width(), screen.height(), colorScheme);
        browser.awaitFrame();
        for (Object problem : (List<?>) Objects.requireNonNull(browser.run(CHECK))) {
            problems.add(name + ": " + problem);
        }
        if (screenshots != null) {
            browser.screenshot(screenshots.resolve(name + ".png"));
        }
    }

    /** Returns the problems and the browser's errors since the last call. */
    List<String> takeProblems() {
        List<String> found = new ArrayList<>(problems);
        found.addAll(browser.errors());
        problems.clear();
        return found;
    }
}
