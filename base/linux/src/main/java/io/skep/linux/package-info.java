@NullMarked
package io.skep.linux;

import org.jspecify.annotations.NullMarked;
