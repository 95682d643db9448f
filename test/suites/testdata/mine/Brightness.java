import java.awt.image.BufferedImage;
import java.io.File;
import java.io.IOException;
import javax.imageio.ImageIO;

public class Brightness {
    public static void main(String[] args) throws IOException {
        BufferedImage image = ImageIO.read(new File(args[0]));

        long sum = 0;
        for (int x = 0; x < image.getWidth(); x++) {
            sum += image.getRGB(x, 0) & 0xff;
        }
        System.out.println(sum);
    }
}
