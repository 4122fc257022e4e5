package io.skep.common.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DirectoryPageTest {
    @Test
    void pagesHaveEachEntryOnceEvenIfNamesLookAlike() {
        Random random = new Random(1);
        List<String> names =
                random.ints(500, 0, 200).mapToObj(number -> "Photo" + number).toList();
        for (int limit : List.of(1, 2, 7, 499, 500, 501)) {
            List<String> seen = new ArrayList<>();
            String after = "";
            do {
                DirectoryPage<String> page = new DirectoryPage<>(after, "pHOTO", limit);
                page.offer("other", "other");
                names.forEach(name -> page.offer(name, name));
                assertThat(page.total()).isEqualTo(500);
                assertThat(Set.copyOf(page.entries())).hasSizeBetween(1, limit);
                seen.addAll(page.entries());
                after = page.next();
            } while (!after.isEmpty());
            assertThat(seen).isEqualTo(names.stream().sorted().toList());
        }
    }
}
