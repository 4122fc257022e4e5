@NullMarked
package io.skep.dashboard.stack;

import org.jspecify.annotations.NullMarked;
