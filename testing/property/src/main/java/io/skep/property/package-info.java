/** Property tests on JUnit. Other modules use this only in their tests. */
@NullMarked
package io.skep.property;

import org.jspecify.annotations.NullMarked;
