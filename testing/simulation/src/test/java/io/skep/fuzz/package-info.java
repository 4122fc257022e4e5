@NullMarked
package io.skep.fuzz;

import org.jspecify.annotations.NullMarked;
