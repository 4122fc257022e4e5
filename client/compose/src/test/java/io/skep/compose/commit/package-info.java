@NullMarked
package io.skep.compose.commit;

import org.jspecify.annotations.NullMarked;
